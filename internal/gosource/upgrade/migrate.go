package upgrade

import (
	"fmt"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// Migration is a method under //lockstep:migrate.
type Migration struct {
	// From is the version whose state Method reads.
	From   int
	Method *types.Func
	// OldTypes has the type that stands for each old name of a type in an interface. It is in the method's package.
	OldTypes map[string]string

	pos token.Pos // of the directive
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

// ReadMigration reads the words after the //lockstep:migrate above a method.
func (d *Directives) ReadMigration(pos token.Pos, method *types.Func, fields []string) {
	s := d.source
	from, ok := parseVersion(fields)
	if !ok {
		s.refuse(pos, "want //lockstep:migrate VERSION, with the old version's number; the first version is 1")
		return
	}

	m := Migration{pos: pos, From: from, Method: method, OldTypes: map[string]string{}}
	declared := s.CheckedOf(method.Pkg())
	for _, pair := range fields[1:] {
		old, now, _ := strings.Cut(pair, "=")
		switch {
		case !token.IsIdentifier(old) || !token.IsIdentifier(now) || m.OldTypes[old] != "":
			s.refuse(pos, "invalid %q: want OLD=TYPE, such as Job=jobV1, once for each old type", pair)
		case !slices.ContainsFunc(declared.DeclaredTypes(), func(n *types.TypeName) bool { return n.Name() == now }):
			s.refuse(pos, "invalid %q: package %s does not declare %s as a type without parameters", pair, declared.Name, now)
		}
		m.OldTypes[old] = now
	}
	d.migrations = append(d.migrations, m)
}

// omitOtherMigrations removes the migrations of other services, which the program only imports.
func (d *Directives) omitOtherMigrations() {
	s := d.source
	var own, held []Migration
	for _, m := range d.migrations {
		receiver := gotypes.Receiver(m.Method).Obj()
		switch {
		case m.Method.Pkg() == s.Root.Types || receiver == d.stateName():
			own = append(own, m)
		case mayHold(d.state, receiver, map[types.Type]bool{}):
			held = append(held, m)
		}
	}
	d.migrations = own

	// A part of the state would keep its old meaning. The user has to show that this is considered.
	isVersioned := len(own) > 0 || len(d.ownVersions()) > 0
	for _, m := range held {
		text := fmt.Sprintf("the migration %s does not run for a %s inside the state", m.Method.Name(),
			s.TypeName(m.Method.Signature().Recv().Type()))
		if isVersioned {
			s.warn(m.pos, "%s: only those of %s do", text, s.TypeName(d.state))
		} else {
			s.refuse(m.pos, "%s: a migration must be a method of %s. If the program needs none, write its "+
				"//lockstep:version in package %s", text, s.TypeName(d.state), s.Root.Name)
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
func (d *Directives) checkMigrations() {
	s := d.source
	for i, m := range d.migrations {
		signature := m.Method.Signature()
		results, fails := gotypes.Results(m.Method)
		takesPointer := signature.Params().Len() == 1 && gotypes.IsPointerToNamed(signature.Params().At(0).Type())
		switch name := m.Method.Name(); {
		case slices.ContainsFunc(d.migrations[:i], func(earlier Migration) bool { return earlier.From == m.From }):
			s.refuse(m.pos, "the program has a second migration from version %d", m.From)
		case signature.RecvTypeParams().Len() > 0 || signature.TypeParams().Len() > 0:
			s.refuse(m.pos, "the migration %s cannot be generic: let New return a type that embeds the generic one", name)
		case !types.Identical(signature.Recv().Type(), d.state):
			s.refuse(m.pos, "the migration %s must be a method of %s", name, s.TypeName(d.state))
		case !takesPointer || !fails || len(results) > 0:
			s.refuse(m.pos, "the migration must be func (%s) %s(old *OLD) error, where the struct OLD has the old fields",
				s.TypeName(d.state), name)
		case types.Identical(signature.Params().At(0).Type(), d.state):
			s.refuse(m.pos, "the migration %s needs a struct of its own for the old fields", name)
		case m.From == d.stateVersion() && d.version.source != "":
			s.refuse(m.pos, "the migration %s would never run, since the program takes version %d from %s: write "+
				"//lockstep:version %d in package %s", name, m.From, d.version.source, m.From+1, s.Root.Name)
		case m.From == d.stateVersion():
			s.refuse(m.pos, "the migration %s would never run, since the program has version %d itself: remove the "+
				"//lockstep:version line, or write //lockstep:version %d", name, m.From, m.From+1)
		}
	}
}
