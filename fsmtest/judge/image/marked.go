package image

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// markOf returns the entry of Rule.Local that names t or the type that it points to, or "".
func (r *rules) markOf(t reflect.Type) string {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		t = t.Elem()
	}
	if name := t.PkgPath() + "." + withoutArguments(t.Name()); slices.Contains(r.Local, name) {
		return name
	}
	return ""
}

// markOfField returns the entry of Rule.Local that names the field f of t, or its type, or "".
func (r *rules) markOfField(t reflect.Type, f reflect.StructField) string {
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

// noteMarked records in the survey that the walk has left out v, for an entry of Rule.Local or for its tag.
func (w *walker) noteMarked(mark, fieldName string, v reflect.Value) {
	if w.survey == nil && w.outer == nil {
		return
	}
	main := cmp.Or(w.outer, w)
	if mark != "" && w.outer == nil && !slices.Contains(w.survey.Marked, mark) {
		w.survey.Marked = append(w.survey.Marked, mark)
	}

	// Marked values have a walker of their own, since it leaves out parts that the image needs.
	if main.marked == nil {
		main.marked = w.newWalker(w.locks)
		main.marked.outer = main
	}
	value := main.marked.walkAs(v, w.layoutOf(v.Type()))
	main.survey.MarkedSum += Mix(hashOf(mark), value.Sum)

	if main.survey.MarkedSums == nil {
		main.survey.MarkedSums = map[string]uint64{}
	}
	if !value.Zero {
		main.survey.MarkedSums[mark+" "+fieldName] += value.Sum
	}
}

// isPlain reports whether t is plain data: it leads to no function, channel, connection, database, or interface with
// methods. Anything else is taken for a collaborator, whose goroutines may write to it. That errs towards an equal
// Survey.MarkedSum, and so towards a violation.
func (r *rules) isPlain(t reflect.Type) bool {
	if known, ok := r.plain.Load(t); ok {
		return known.(bool)
	}
	plain := !r.leadsToCollaborator(t, map[reflect.Type]bool{})
	r.plain.Store(t, plain)
	return plain
}

func (r *rules) leadsToCollaborator(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isPlumbing(t.PkgPath()) {
		return false
	}
	seen[t] = true
	if specialOf(t) != nil {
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
