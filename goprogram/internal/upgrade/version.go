package upgrade

import (
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// versionDirective is a //lockstep:version. A state's version decides which migrations run: an upgrade between
// different versions runs the migrations from the old one.
type versionDirective struct {
	pos    token.Pos
	pkg    *gosource.Checked
	number int
}

// programVersion is what the directives say about the version of a program's state.
type programVersion struct {
	// number is the version, or 0 if no directive gives it.
	number int
	// source is the path of the imported package whose directive gives the number, or "" if the program's own does.
	source string
	// sharedWith is the path of another service in the build whose directive has the same number, or "".
	sharedWith string
}

// ReadVersion reads the words after a //lockstep:version.
func (d *Directives) ReadVersion(pos token.Pos, fields []string) {
	number, ok := parseVersion(fields)
	if !ok || len(fields) > 1 {
		d.source.refuse(pos, "want //lockstep:version NUMBER, from 1 on")
		return
	}
	d.versions = append(d.versions, versionDirective{pos: pos, pkg: d.source.PackageAt(pos), number: number})
}

// ownVersions returns the directives in the program's package, and in that of its state's type.
func (d *Directives) ownVersions() (own []versionDirective) {
	for _, v := range d.versions {
		if v.pkg == d.source.Root || v.pkg.Types == d.stateName().Pkg() {
			own = append(own, v)
		}
	}
	return own
}

// chooseVersion sets d.version. An imported package's directive counts only if the program has none of its own. It
// counts even if that package is another service, since saved states already have its number.
func (d *Directives) chooseVersion() {
	s := d.source
	own := d.ownVersions()
	switch {
	case len(own) > 0:
		d.version.number = own[0].number
		for _, v := range own[1:] {
			s.refuse(v.pos, "the program has a second //lockstep:version")
		}
	case len(d.versions) > 0:
		d.version = programVersion{number: d.versions[0].number, source: d.versions[0].pkg.ImportPath}
		for _, v := range d.versions[1:] {
			s.refuse(v.pos, "the program has a second //lockstep:version, besides that of %s: write its own "+
				"in package %s", d.version.source, s.Root.Name)
		}
	}

	// If another service's directive has the same number, the program may have taken its version from that service.
	for _, v := range d.versions {
		if v.number != d.stateVersion() || slices.Contains(own, v) || !mayBeService(v.pkg) {
			continue
		}
		d.version.sharedWith = v.pkg.ImportPath
		if len(own) == 0 && len(d.migrations) > 0 {
			s.warn(v.pos, "this line also gives package %s version %d, and so decides which of its migrations "+
				"runs: write a //lockstep:version in that package", s.Root.Name, v.number)
		}
	}
}

// mayBeService reports whether a package has a New like that of a program, and so may be a service of its own.
func mayBeService(p *gosource.Checked) bool {
	constructor, ok := p.Types.Scope().Lookup("New").(*types.Func)
	if !ok {
		return false
	}
	results, _ := gotypes.Results(constructor)
	return len(results) == 1 && gotypes.IsPointerToNamed(results[0])
}

// stateVersion returns the version of the program's state: that of its directive, or else one more than its highest
// migration's, or else 1.
func (d *Directives) stateVersion() int {
	if d.version.number > 0 {
		return d.version.number
	}
	version := 1
	for _, m := range d.migrations {
		version = max(version, m.From+1)
	}
	return version
}
