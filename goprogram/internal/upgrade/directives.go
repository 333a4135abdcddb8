package upgrade

import (
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Directives collects a program's //lockstep:drop, version and migrate. The caller finds the comments, passes each to
// its Read method in the order of the source, and then calls Resolve.
//
//	//lockstep:drop Job.note   an upgrade may discard this field
//	//lockstep:version 3       the state has version 3
//	//lockstep:migrate 2       the method below converts a state of version 2
//
// A version is a number that is saved with the state. An upgrade between different versions runs the migrations from
// the saved version. A program has a single version, but several of its packages may have a directive, so Resolve must
// choose one (version.go).
type Directives struct {
	source *Source

	// dropped has the names that an upgrade may discard in any package, as TYPE.FIELD or PACKAGE.VARIABLE.
	dropped []string
	// droppedIn has the names that apply to one package only, by that package's path.
	droppedIn map[string][]string
	// dropLines has all dropped names as they are written, sorted. It omits names such as Job.note.values@4, which
	// only lets the migrations from version 4 leave the field Job.note empty.
	dropLines []string
	// versions has the version directives of all the user's packages.
	versions []versionDirective
	// migrations has the migrations of all the user's packages. After Resolve, it has only the program's own.
	migrations []Migration

	// state is the type that New returns. Resolve sets it.
	state types.Type
	// version is the version that Resolve has chosen.
	version programVersion
}

// NewDirectives returns an empty set of directives, which reports mistakes to s.
func NewDirectives(s *Source) *Directives {
	return &Directives{source: s, droppedIn: map[string][]string{}}
}

// Resolve chooses the version and the migrations of the program whose New returns stateType, and refuses the directives
// that cannot work.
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

// describe copies what the directives decide into f, the result of the analysis, which gobuild puts into the module.
//
// Package guest/state reads f.Config inside the module, during an upgrade. VersionSharedWith names another service in
// the build with the same version. A saved state may have its number from there, and so skip a migration by mistake.
//
// f.Retention becomes a custom section, for readers outside the module. For example, a reload compares two modules'
// sections, and holds back an upgrade that changes the version or drops a field.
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
