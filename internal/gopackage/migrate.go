package gopackage

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// migration is a method under //lockstep:migrate.
type migration struct {
	pos    token.Pos // of the directive
	from   int
	method *types.Func
	// oldTypes has the type that stands for each old name of a type in an interface. It is in the method's package.
	oldTypes map[string]string
}

// maxVersion keeps a version and its successor within an int.
const maxVersion = 1<<31 - 2

func parseVersion(fields []string) (version int, ok bool) {
	if len(fields) == 0 {
		return 0, false
	}
	version, err := strconv.Atoi(fields[0])
	return version, err == nil && version >= 1 && version <= maxVersion
}

// withoutRemark returns the words of a directive up to a further comment on its line.
func withoutRemark(fields []string) []string {
	if i := slices.IndexFunc(fields, func(word string) bool { return strings.HasPrefix(word, "//") }); i >= 0 {
		return fields[:i]
	}
	return fields
}

func (s *source) readVersion(d *directives, pos token.Pos, fields []string) {
	switch version, ok := parseVersion(fields); {
	case !ok || len(fields) > 1:
		s.refuse(pos, "want //lockstep:version NUMBER, from 1 on")
	case d.version != 0:
		s.refuse(pos, "the program has a second //lockstep:version")
	default:
		d.version = version
	}
}

func (s *source) readMigration(d *directives, pos token.Pos, method *types.Func, fields []string) {
	d.ignored[method] = true // no client may call it
	from, ok := parseVersion(fields)
	if !ok {
		s.refuse(pos, "want //lockstep:migrate VERSION, with the old version's number; the first version is 1")
		return
	}
	if slices.ContainsFunc(d.migrations, func(m migration) bool { return m.from == from }) {
		s.refuse(pos, "the program has a second migration from version %d", from)
		return
	}

	m := migration{pos: pos, from: from, method: method, oldTypes: map[string]string{}}
	declared := s.checkedOf(method.Pkg())
	for _, pair := range fields[1:] {
		old, now, _ := strings.Cut(pair, "=")
		switch {
		case !token.IsIdentifier(old) || !token.IsIdentifier(now) || m.oldTypes[old] != "":
			s.refuse(pos, "invalid %q: want OLD=TYPE, such as Job=jobV1, once for each old type", pair)
		case !slices.ContainsFunc(declaredTypes(declared), func(n *types.TypeName) bool { return n.Name() == now }):
			s.refuse(pos, "invalid %q: package %s does not declare %s as a type without parameters", pair, declared.Name, now)
		}
		m.oldTypes[old] = now
	}
	d.migrations = append(d.migrations, m)
}

func (s *source) checkedOf(p *types.Package) *checked {
	return s.users[slices.IndexFunc(s.users, func(c *checked) bool { return c.types == p })]
}

// checkMigrations refuses the migrations that could not be called, or would never be.
func (s *source) checkMigrations(p *program) {
	for _, m := range p.migrations {
		signature := m.method.Signature()
		results, fails := resultsOf(m.method)
		takesPointer := signature.Params().Len() == 1 && isPointerToNamed(signature.Params().At(0).Type())
		switch name := m.method.Name(); {
		case signature.RecvTypeParams().Len() > 0 || signature.TypeParams().Len() > 0:
			s.refuse(m.pos, "the migration %s cannot be generic: let New return a type that embeds the generic one", name)
		case !types.Identical(signature.Recv().Type(), p.state):
			s.refuse(m.pos, "the migration %s must be a method of %s", name, s.typeName(p.state))
		case !takesPointer || !fails || len(results) > 0:
			s.refuse(m.pos, "the migration must be func (%s) %s(old *OLD) error, where the struct OLD has the old fields",
				s.typeName(p.state), name)
		case types.Identical(signature.Params().At(0).Type(), p.state):
			s.refuse(m.pos, "the migration %s needs a struct of its own for the old fields", name)
		case m.from == p.stateVersion():
			s.refuse(m.pos, "the migration %s would never run, since the program has version %d itself", name, m.from)
		}
	}
}

// stateVersion returns the version of the program's state.
func (d *directives) stateVersion() int {
	if d.version > 0 {
		return d.version
	}
	version := 1
	for _, m := range d.migrations {
		version = max(version, m.from+1)
	}
	return version
}

// addMigrations adds a file that lists the migrations, which may be unexported, to the package of the state's type.
func (s *source) addMigrations(files overlay, p *program) {
	if len(p.migrations) == 0 {
		return
	}

	state := withoutPointer(p.state).(*types.Named).Obj()
	var calls strings.Builder
	for _, m := range p.migrations {
		fmt.Fprintf(&calls, "\tlockstepAddMigration(%d, (*%s).%s, map[string]interface{}{", m.from, state.Name(),
			m.method.Name())
		for _, old := range slices.Sorted(maps.Keys(m.oldTypes)) {
			fmt.Fprintf(&calls, "%q: (*%s)(nil), ", old, m.oldTypes[old])
		}
		calls.WriteString("})\n")
	}

	pkg := s.checkedOf(state.Pkg())
	files[filepath.Join(pkg.Dir, mainDir+"_migrations.go")] = fmt.Appendf(nil, migrationListTemplate, languageVersion,
		pkg.Name, &calls)
}

// migrationListTemplate uses linkname as typeListTemplate does.
const migrationListTemplate = `%spackage %s

import _ "unsafe"

//go:linkname lockstepAddMigration main.addMigration
func lockstepAddMigration(int, interface{}, map[string]interface{})

func init() {
%s}
`
