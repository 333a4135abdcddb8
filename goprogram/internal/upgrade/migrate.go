package upgrade

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Migration is a method under //lockstep:migrate. An upgrade calls it to convert the saved fields of an older version.
type Migration struct {
	// From is the version whose state Method reads.
	From   int
	Method *types.Func
	// OldTypes has the directive's pairs, such as Job=jobV1. It maps the old name of a type in an interface to the
	// type, in the method's package, into which such values are loaded. An old name may begin with the path of its
	// package.
	OldTypes map[string]string

	// pos is the position of the directive.
	pos token.Pos
}

// maxVersion keeps a version and its successor within an int.
const maxVersion = 1<<31 - 2

// parseVersion parses the first of a directive's words as a version.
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
		short := old[strings.LastIndexByte(old, '.')+1:]
		switch {
		case !token.IsIdentifier(short) || !token.IsIdentifier(now) || m.OldTypes[old] != "":
			s.refuse(pos, "invalid %q: want OLD=TYPE, such as Job=jobV1, once for each old type", pair)
		case !slices.ContainsFunc(declared.DeclaredTypes(), func(n *types.TypeName) bool { return n.Name() == now }):
			s.refuse(pos, "invalid %q: package %s does not declare %s as a type without parameters", pair, declared.Name, now)
		default:
			m.OldTypes[old] = now
		}
	}
	d.migrations = append(d.migrations, m)
}

// receiver returns the type whose method m is.
func (m Migration) receiver() *types.TypeName { return gotypes.Receiver(m.Method).Obj() }

// omitOtherMigrations keeps only the program's own migrations. It removes the migrations of other services, which the
// program merely imports, and of imported types that its state does not hold.
func (d *Directives) omitOtherMigrations() {
	s := d.source
	// imported has the user's packages that the program reaches without going through another service.
	imported := ordered.Closure(func(p *types.Package) []*types.Package {
		return slices.DeleteFunc(slices.Clone(p.Imports()), func(p *types.Package) bool {
			return !s.Owns(p) || d.isOtherService(p)
		})
	}, s.Root.Types)

	var own, skipped []Migration
	for _, m := range d.migrations {
		// If only other services import the package, an empty interface in the state is no sign that it holds the
		// receiver.
		pkg := m.Method.Pkg()
		isHeld := mayHold(d.state, m.receiver(), slices.Contains(imported, pkg), map[types.Type]bool{})
		switch {
		case pkg == s.Root.Types || (isHeld && !d.isOtherService(pkg)):
			own = append(own, m)
		case isHeld:
			skipped = append(skipped, m)
		}
	}
	d.migrations = own

	// A skipped migration leaves a part of the state with its old meaning. That is refused, unless the program's own
	// version or migration shows that the user has considered its upgrades.
	isVersioned := len(own) > 0 || len(d.ownVersions()) > 0
	for _, m := range skipped {
		text := fmt.Sprintf("the migration %s does not run for a %s inside the state, since package %s has a New, and so "+
			"may be a service with versions of its own: if it is none, rename that function", m.Method.Name(),
			s.TypeName(m.Method.Signature().Recv().Type()), m.Method.Pkg().Name())
		if isVersioned {
			s.warn(m.pos, "%s", text)
		} else {
			s.refuse(m.pos, "%s. Otherwise a migration must be a method of %s. If the program needs none, write its "+
				"//lockstep:version in package %s", text, s.TypeName(d.state), s.Root.Name)
		}
	}
}

// isOtherService reports whether one of the user's packages may be a program with a state and versions of its own.
func (d *Directives) isOtherService(pkg *types.Package) bool {
	return pkg != d.source.Root.Types && pkg != d.stateName().Pkg() && mayBeService(d.source.CheckedOf(pkg))
}

// mayHold reports whether the saved form of a t may contain a value of the type part. If inAny is set, any interface
// may hold such a value. Otherwise only a non-empty interface that part implements counts.
func mayHold(t types.Type, part *types.TypeName, inAny bool, seen map[types.Type]bool) bool {
	if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj() == part {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true

	// These containers hold interfaces that their fields do not show.
	if gotypes.IsNamed(t, "sync", "Map") || gotypes.IsNamed(t, library.MemDB, "MemDB") {
		return inAny
	}
	if gotypes.IsNamed(t, "sync/atomic", "Pointer") {
		return mayHold(types.Unalias(t).(*types.Named).TypeArgs().At(0), part, inAny, seen)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		fields, _ := savedFields(t)
		if hasMarshaler(t) { // a hook may save the tagged fields too
			fields = gotypes.Fields(t)
		}
		return slices.ContainsFunc(fields, func(f *types.Var) bool { return mayHold(f.Type(), part, inAny, seen) })
	case *types.Interface:
		return inAny || (!u.Empty() && types.Implements(types.NewPointer(part.Type()), u))
	case *types.Map:
		return mayHold(u.Key(), part, inAny, seen) || mayHold(u.Elem(), part, inAny, seen)
	case interface{ Elem() types.Type }:
		return mayHold(u.Elem(), part, inAny, seen)
	}
	return false
}

// checkMigrations refuses the migrations that could not be called, or would never be.
func (d *Directives) checkMigrations() {
	s := d.source
	for i, m := range d.migrations {
		signature := m.Method.Signature()
		results, fails := gotypes.Results(m.Method)
		isOfState := m.receiver() == d.stateName()
		receiver := "*" + m.receiver().Name()
		isDuplicate := func(other Migration) bool { return other.From == m.From && other.receiver() == m.receiver() }
		first := slices.IndexFunc(d.migrations, isDuplicate)

		switch name := m.Method.Name(); {
		case first < i:
			s.refuse(m.pos, "the program has a second migration from version %d for %s: add its fields and its code to "+
				"%s, and delete it", m.From, m.receiver().Name(), d.migrations[first].Method.Name())
		case signature.TypeParams().Len() > 0:
			s.refuse(m.pos, "the migration %s cannot have type parameters", name)
		case isOfState && signature.RecvTypeParams().Len() > 0:
			s.refuse(m.pos, "the migration %s cannot be generic: let New return a type that embeds the generic one", name)
		case !gotypes.IsPointer(signature.Recv().Type()):
			s.refuse(m.pos, "the migration %s must be a method of %s", name, receiver)
		case !isOfState && !gotypes.IsStruct(m.receiver().Type()):
			s.refuse(m.pos, "the migration %s must be a method of the state, or of a struct in it: move it to the struct "+
				"that holds the %s", name, m.receiver().Name())
		case !takesOldFields(signature, isOfState) || !fails || len(results) > 0:
			s.refuse(m.pos, "the migration must be func (%s) %s(old *OLD) error, where the struct OLD has the old fields",
				receiver, name)
		case types.Identical(signature.Params().At(0).Type(), signature.Recv().Type()):
			s.refuse(m.pos, "the migration %s needs a struct of its own for the old fields", name)
		case !mayHold(d.state, m.receiver(), true, map[types.Type]bool{}):
			s.refuse(m.pos, "the migration %s would never run, since the state holds no %s", name, m.receiver().Name())
		case conflictingPair(m, d.migrations[:i]) != "":
			s.refuse(m.pos, "another migration from version %d gives %s another type", m.From, conflictingPair(m, d.migrations[:i]))
		case m.From == d.stateVersion() && d.version.source != "":
			s.refuse(m.pos, "the migration %s would never run, since the program takes version %d from %s: write "+
				"//lockstep:version %d in package %s", name, m.From, d.version.source, m.From+1, s.Root.Name)
		case m.From == d.stateVersion():
			s.refuse(m.pos, "the migration %s would never run, since the program has version %d itself: remove the "+
				"//lockstep:version line, or write //lockstep:version %d", name, m.From, m.From+1)
		}
	}
}

// takesOldFields reports whether a migration's only parameter points to a struct. A migration of the state itself may
// take a pointer to any named type, since it gets the whole old state if that is not a struct.
func takesOldFields(signature *types.Signature, isOfState bool) bool {
	if signature.Params().Len() != 1 {
		return false
	}
	t := signature.Params().At(0).Type()
	return (gotypes.IsPointer(t) && gotypes.IsStruct(gotypes.WithoutPointer(t))) ||
		(isOfState && gotypes.IsPointerToNamed(t))
}

// conflictingPair returns an old name to which m and one of the others give different types, or "". The pairs of all
// migrations from one version apply together.
func conflictingPair(m Migration, others []Migration) string {
	typeOf := func(m Migration, old string) types.Type { return m.Method.Pkg().Scope().Lookup(m.OldTypes[old]).Type() }
	for _, old := range slices.Sorted(maps.Keys(m.OldTypes)) {
		for _, other := range others {
			if other.From == m.From && other.OldTypes[old] != "" && !types.Identical(typeOf(m, old), typeOf(other, old)) {
				return old
			}
		}
	}
	return ""
}
