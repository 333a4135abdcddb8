package gopackage

import (
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gopackage/gosource"
	"github.com/lockstep-raft/lockstep/internal/gopackage/gotypes"
)

// versionDirective is a //lockstep:version.
type versionDirective struct {
	pos    token.Pos
	pkg    *gosource.Checked
	number int
}

// programVersion is what the directives say about the version of a program's state.
type programVersion struct {
	number int // 0 if no directive gives it
	// source and sharedWith are VersionSource and VersionSharedWith of state.Config.
	source, sharedWith string
}

func (s *source) readVersion(d *directives, pos token.Pos, fields []string) {
	number, ok := parseVersion(fields)
	if !ok || len(fields) > 1 {
		s.refuse(pos, "want //lockstep:version NUMBER, from 1 on")
		return
	}
	d.versions = append(d.versions, versionDirective{pos: pos, pkg: s.PackageAt(pos), number: number})
}

// ownVersions returns the directives in the program's package, and in that of its state's type.
func (s *source) ownVersions(p *program) (own []versionDirective) {
	for _, v := range p.versions {
		if v.pkg == s.Root || v.pkg.Types == p.stateType().Pkg() {
			own = append(own, v)
		}
	}
	return own
}

// chooseVersion sets p.version. An imported package's directive counts only if the program has none of its own. It
// counts even if it is another service's, since saved states have that number.
func (s *source) chooseVersion(p *program) {
	own := s.ownVersions(p)
	switch {
	case len(own) > 0:
		p.version.number = own[0].number
		for _, v := range own[1:] {
			s.refuse(v.pos, "the program has a second //lockstep:version")
		}
	case len(p.versions) > 0:
		p.version = programVersion{number: p.versions[0].number, source: p.versions[0].pkg.ImportPath}
		for _, v := range p.versions[1:] {
			s.refuse(v.pos, "the program has a second //lockstep:version, besides that of %s: write its own in package %s",
				p.version.source, s.Root.Name)
		}
	}

	for _, v := range p.versions {
		if v.number != p.stateVersion() || slices.Contains(own, v) || !mayBeService(v.pkg) {
			continue
		}
		p.version.sharedWith = v.pkg.ImportPath
		if len(own) == 0 && len(p.migrations) > 0 {
			s.warn(v.pos, "this line also gives package %s version %d, and so decides which of its migrations runs: write "+
				"a //lockstep:version in that package", s.Root.Name, v.number)
		}
	}
}

// mayBeService reports whether a package has a New like that of a program.
func mayBeService(p *gosource.Checked) bool {
	constructor, ok := p.Types.Scope().Lookup("New").(*types.Func)
	if !ok {
		return false
	}
	results, _ := gotypes.Results(constructor)
	return len(results) == 1 && isPointerToNamed(results[0])
}

// stateVersion returns the version of the program's state.
func (p *program) stateVersion() int {
	if p.version.number > 0 {
		return p.version.number
	}
	version := 1
	for _, m := range p.migrations {
		version = max(version, m.from+1)
	}
	return version
}
