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

	"github.com/lockstep-raft/lockstep/internal/gopackage/gotypes"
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

func (s *source) readMigration(d *directives, pos token.Pos, method *types.Func, fields []string) {
	d.ignored[method] = true // no client may call it
	from, ok := parseVersion(fields)
	if !ok {
		s.refuse(pos, "want //lockstep:migrate VERSION, with the old version's number; the first version is 1")
		return
	}

	m := migration{pos: pos, from: from, method: method, oldTypes: map[string]string{}}
	declared := s.CheckedOf(method.Pkg())
	for _, pair := range fields[1:] {
		old, now, _ := strings.Cut(pair, "=")
		switch {
		case !token.IsIdentifier(old) || !token.IsIdentifier(now) || m.oldTypes[old] != "":
			s.refuse(pos, "invalid %q: want OLD=TYPE, such as Job=jobV1, once for each old type", pair)
		case !slices.ContainsFunc(declared.DeclaredTypes(), func(n *types.TypeName) bool { return n.Name() == now }):
			s.refuse(pos, "invalid %q: package %s does not declare %s as a type without parameters", pair, declared.Name, now)
		}
		m.oldTypes[old] = now
	}
	d.migrations = append(d.migrations, m)
}

// omitOtherMigrations removes the migrations of other services, which the program only imports.
func (s *source) omitOtherMigrations(p *program) {
	var own, held []migration
	for _, m := range p.migrations {
		receiver := gotypes.WithoutPointer(m.method.Signature().Recv().Type()).(*types.Named).Obj()
		switch {
		case m.method.Pkg() == s.Root.Types || receiver == p.stateType():
			own = append(own, m)
		case mayHold(p.state, receiver, map[types.Type]bool{}):
			held = append(held, m)
		}
	}
	p.migrations = own

	// A part of the state would keep its old meaning. The user has to show that this is considered.
	isVersioned := len(own) > 0 || len(s.ownVersions(p)) > 0
	for _, m := range held {
		text := fmt.Sprintf("the migration %s does not run for a %s inside the state", m.method.Name(),
			s.TypeName(m.method.Signature().Recv().Type()))
		if isVersioned {
			s.warn(m.pos, "%s: only those of %s do", text, s.TypeName(p.state))
		} else {
			s.refuse(m.pos, "%s: a migration must be a method of %s. If the program needs none, write its "+
				"//lockstep:version in package %s", text, s.TypeName(p.state), s.Root.Name)
		}
	}
}

// mayHold reports whether the saved form of a t may have a value of the type part. An empty interface does not count.
func mayHold(t types.Type, part *types.TypeName, seen map[types.Type]bool) bool {
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj() == part {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true

	if gotypes.IsNamed(t, "sync/atomic", "Pointer") {
		return mayHold(types.Unalias(t).(*types.Named).TypeArgs().At(0), part, seen)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		fields, _ := savedFields(t)
		return slices.ContainsFunc(fields, func(f *types.Var) bool { return mayHold(f.Type(), part, seen) })
	case *types.Interface:
		return !u.Empty() && types.Implements(types.NewPointer(part.Type()), u)
	case *types.Map:
		return mayHold(u.Key(), part, seen) || mayHold(u.Elem(), part, seen)
	case interface{ Elem() types.Type }:
		return mayHold(u.Elem(), part, seen)
	}
	return false
}

// checkMigrations refuses the migrations that could not be called, or would never be.
func (s *source) checkMigrations(p *program) {
	for i, m := range p.migrations {
		signature := m.method.Signature()
		results, fails := gotypes.Results(m.method)
		takesPointer := signature.Params().Len() == 1 && isPointerToNamed(signature.Params().At(0).Type())
		switch name := m.method.Name(); {
		case slices.ContainsFunc(p.migrations[:i], func(earlier migration) bool { return earlier.from == m.from }):
			s.refuse(m.pos, "the program has a second migration from version %d", m.from)
		case signature.RecvTypeParams().Len() > 0 || signature.TypeParams().Len() > 0:
			s.refuse(m.pos, "the migration %s cannot be generic: let New return a type that embeds the generic one", name)
		case !types.Identical(signature.Recv().Type(), p.state):
			s.refuse(m.pos, "the migration %s must be a method of %s", name, s.TypeName(p.state))
		case !takesPointer || !fails || len(results) > 0:
			s.refuse(m.pos, "the migration must be func (%s) %s(old *OLD) error, where the struct OLD has the old fields",
				s.TypeName(p.state), name)
		case types.Identical(signature.Params().At(0).Type(), p.state):
			s.refuse(m.pos, "the migration %s needs a struct of its own for the old fields", name)
		case m.from == p.stateVersion() && p.version.source != "":
			s.refuse(m.pos, "the migration %s would never run, since the program takes version %d from %s: write "+
				"//lockstep:version %d in package %s", name, m.from, p.version.source, m.from+1, s.Root.Name)
		case m.from == p.stateVersion():
			s.refuse(m.pos, "the migration %s would never run, since the program has version %d itself", name, m.from)
		}
	}
}

// addMigrations adds a file that lists the migrations, which may be unexported, to the package of the state's type.
func (s *source) addMigrations(files overlay, p *program) {
	if len(p.migrations) == 0 {
		return
	}

	state := p.stateType()
	var calls strings.Builder
	for _, m := range p.migrations {
		fmt.Fprintf(&calls, "\tlockstepAddMigration(%d, (*%s).%s, map[string]interface{}{", m.from, state.Name(),
			m.method.Name())
		for _, old := range slices.Sorted(maps.Keys(m.oldTypes)) {
			fmt.Fprintf(&calls, "%q: (*%s)(nil), ", old, m.oldTypes[old])
		}
		calls.WriteString("})\n")
	}

	pkg := s.CheckedOf(state.Pkg())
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
