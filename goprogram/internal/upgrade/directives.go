package upgrade

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Directives collects a program's //lockstep:drop, version and migrate. The caller finds the comments, passes each to
// its Read method in the order of the source, and then calls Resolve.
type Directives struct {
	source *Source

	dropped    []string            // what an upgrade may discard, as TYPE.FIELD or PACKAGE.VARIABLE
	droppedIn  map[string][]string // likewise, but only in the package with this path
	dropLines  []string            // both, as they are written, without those that apply to one version only
	versions   []versionDirective
	migrations []Migration

	// Resolve sets these.
	state   types.Type
	version programVersion
}

// NewDirectives returns an empty set of directives, which reports mistakes to s.
func NewDirectives(s *Source) *Directives {
	return &Directives{source: s, droppedIn: map[string][]string{}}
}

// Resolve chooses the version and the migrations of the program whose New returns stateType, and refuses those that
// cannot work.
func (d *Directives) Resolve(stateType types.Type) {
	d.state = stateType
	d.omitOtherMigrations()
	d.chooseVersion()
	d.checkMigrations()
}

// stateName returns the type that the state points to.
func (d *Directives) stateName() *types.TypeName {
	return gotypes.WithoutPointer(d.state).(*types.Named).Obj()
}

// describe sets the findings that the directives decide.
func (d *Directives) describe(f *Findings) {
	f.Migrations = d.migrations
	f.Config.Dropped = slices.Clone(d.dropped) // the analysis appends the ignored variables
	f.Config.DroppedIn = d.droppedIn
	f.Config.Version = d.stateVersion()
	f.Config.VersionSource = d.version.source
	f.Config.VersionSharedWith = d.version.sharedWith

	f.Retention.Version = f.Config.Version
	f.Retention.Dropped = d.dropLines
}
