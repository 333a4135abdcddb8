package image

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// A field or type is "marked" if the user has declared it local, by //lockstep:local (Rule.Local) or the tag
// lockstep:"-". Images omit marked values. The survey still gets their hashes, since a difference in them may explain
// why two machines' snapshots differ.

// markOf returns the entry of Rule.Local that names t or the type that it points to, or "".
func (r *compiledRule) markOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		t = t.Elem()
	}
	if name := t.PkgPath() + "." + withoutArguments(t.Name()); slices.Contains(r.Local, name) {
		return name
	}
	return ""
}

// markOfField returns the entry of Rule.Local that names the field f of t, or its type, or "".
func (r *compiledRule) markOfField(t reflect.Type, f reflect.StructField) string {
	name := cmp.Or(t.PkgPath(), f.PkgPath) + "." + withoutArguments(t.Name()) + "." + f.Name
	for _, entry := range r.Local {
		// Reflection has no package for an exported field of a struct without a name.
		if entry == name || name[0] == '.' && strings.HasSuffix(entry, name) {
			return entry
		}
	}
	return r.markOf(f.Type)
}

// maxMarkedParts bounds the values that Survey.MarkedSum covers. A large cache must not make a machine TooLarge.
const maxMarkedParts = 100_000

// noteMarked records in the survey that the walk has left out v, and adds v's hash. mark is the entry of Rule.Local, or
// "" for a field with the tag.
func (w *walker) noteMarked(mark, fieldName string, v reflect.Value) {
	if w.survey == nil && w.main == nil {
		return
	}
	main := cmp.Or(w.main, w)
	if mark != "" && w.main == nil && !slices.Contains(w.survey.Marked, mark) {
		w.survey.Marked = append(w.survey.Marked, mark)
	}

	// Marked values have a walker of their own. It skips some objects, so its images must not get into the main walk's
	// cache.
	if main.markedWalker == nil {
		main.markedWalker = w.newWalker(w.locks)
		main.markedWalker.main = main
	}
	value := main.markedWalker.walkAs(v, w.infoOf(v.Type()))
	main.survey.MarkedSum += Mix(hashOf(mark), value.Sum)

	if main.survey.MarkedSums == nil {
		main.survey.MarkedSums = map[string]uint64{}
	}
	if !value.Zero {
		main.survey.MarkedSums[mark+" "+fieldName] += value.Sum
	}
}

// isPlain reports whether t is plain data: it leads to no function, channel, connection, database, or interface with
// methods. Any other type is taken for a collaborator, such as a server, whose goroutines may write to it. The hash of
// a marked value does not follow pointers to collaborators. A difference there cannot excuse differing snapshots, which
// may cause a false violation.
func (r *compiledRule) isPlain(t reflect.Type) bool {
	if known, ok := r.plain.Load(t); ok {
		return known.(bool)
	}
	plain := !r.leadsToCollaborator(t, map[reflect.Type]bool{})
	r.plain.Store(t, plain)
	return plain
}

// leadsToCollaborator is the opposite of isPlain, without its cache. seen has the types that were entered.
func (r *compiledRule) leadsToCollaborator(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isPlumbing(t.PkgPath()) {
		return false
	}
	seen[t] = true
	if customReaderOf(t) != nil {
		return isStore(t.PkgPath()) || library.Of(t.PkgPath()).Store == library.BuntDB
	}

	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return true
	case reflect.Interface:
		return t.NumMethod() > 0 && t != reflect.TypeFor[error]()
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return r.leadsToCollaborator(t.Elem(), seen)
	case reflect.Struct:
		leads := func(f reflect.StructField) bool { return r.leadsToCollaborator(f.Type, seen) }
		return r.isProcessLocal(t) || anyField(t, 0, leads)
	}
	return false
}
