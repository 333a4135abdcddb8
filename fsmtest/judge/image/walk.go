package image

import (
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// walker builds one image. It follows unexported fields, pointers and cycles, and skips process-local values:
// functions, channels, locks, loggers and connections.
type walker struct {
	*rules
	// seen has the image of each object. That is nil or a back edge while the walk is inside the object.
	seen         map[place]*Image
	locks        *locks
	parts, depth int
	inReply      bool

	// survey, if not nil, receives what the walk skips. surveyed has the types that it has received.
	survey   *Survey
	surveyed map[*layout]bool
	// marked walks the values that the user has declared local. It has this walker as outer.
	marked, outer *walker
	// files has the image of each SQLite file that was read, and pools those of readHeld.
	files map[string]*Image
	pools map[*sql.DB]*Image
	// now is the machine's time, or zero.
	now time.Time

	// needsSecond asks for a second walk, which gets the transactions that the first has found, and in reached its
	// objects. searched has the pointers that findTransactions has followed.
	needsSecond, isSecond bool
	transactions          []transaction
	reached               map[place]*Image
	searched              map[place]bool

	// shaped has the structs that may have a layout, and heaps the elements of each heap in their order.
	shaped []*Image
	heaps  [][]Part
}

func (r *rules) newWalker(l *locks) *walker {
	return &walker{rules: r, locks: l, seen: map[place]*Image{}, surveyed: map[*layout]bool{},
		files: map[string]*Image{}, searched: map[place]bool{}}
}

// second returns the walker for a second walk. It keeps the locks, so that the transactions stay open.
func (w *walker) second() *walker {
	next := w.newWalker(w.locks)
	next.isSecond = true
	next.transactions = w.transactions
	next.reached = w.seen
	next.survey = w.survey
	*next.survey = Survey{}
	return next
}

// place identifies an object in memory by address and type, since a struct and its first field share an address.
type place struct {
	typ     reflect.Type
	address address
	length  int // the length, for a slice or map; -1 for a pointer in an interface
}

const MaxParts = 3_000_000

// TooLarge is the panic value that aborts a walk after MaxParts values: the state machine is too large to compare.
// It is also used for a chain of over 100,000 pointers.
type TooLarge struct{}

// walkRoot is like walkCopy, but also reads a value whose type is marked.
func (w *walker) walkRoot(v reflect.Value) *Image {
	switch {
	case !v.IsValid():
		return nilImage
	case v.Kind() != reflect.Pointer || v.IsNil():
		return w.walkAs(addressable(v), w.layoutOf(v.Type()))
	}
	return w.once(place{typ: v.Type(), address: v.UnsafePointer()}, v.Elem(), func(v reflect.Value) *Image {
		return w.walkAs(v, w.layoutOf(v.Type()))
	})
}

// walk returns the image of v, which must be addressable and free of reflect's read-only flag; see open.
func (w *walker) walk(v reflect.Value) *Image {
	how := w.layoutOf(v.Type())
	if how.mark != "" && w.outer == nil {
		w.noteMarked(how.mark, "", v)
		return nilImage
	}
	return w.walkAs(v, how)
}

func (w *walker) walkAs(v reflect.Value, how *layout) *Image {
	if w.outer != nil && w.parts >= maxMarkedParts {
		return skippedImage
	}
	w.count()
	if how.skipped != nil && w.survey != nil && !w.surveyed[how] {
		w.surveyed[how] = true
		w.survey.add(how.skipped)
	}

	var out *Image
	w.depth++
	switch {
	case how.stateless:
		w.findTransactions(v)
		out = skippedImage
	case how.special != nil:
		out = how.special(w, v)
	case v.Kind() == reflect.Struct:
		out = w.fields(v, how)
	default:
		out = w.value(v)
	}
	w.depth--
	return out
}

// count counts one more value.
func (w *walker) count() {
	if w.parts++; w.parts > MaxParts || w.depth > maxDepth {
		panic(TooLarge{})
	}
}

func (w *walker) value(v reflect.Value) *Image {
	switch v.Kind() {
	case reflect.Bool:
		if !v.Bool() {
			return falseImage
		}
		return newScalar("true", false)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if v.Type() == reflect.TypeFor[time.Duration]() {
			return newScalar(time.Duration(v.Int()).String(), v.Int() == 0)
		}
		return numberImage(strconv.FormatInt(v.Int(), 10))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return numberImage(strconv.FormatUint(v.Uint(), 10))
	case reflect.Float32, reflect.Float64:
		return newScalar(strconv.FormatFloat(v.Float(), 'g', -1, 64), v.Float() == 0)
	case reflect.Complex64, reflect.Complex128:
		return newScalar(strconv.FormatComplex(v.Complex(), 'g', -1, 128), v.Complex() == 0)
	case reflect.String:
		if v.Len() > 0 && w.isForeign(v) {
			return foreignImage
		}
		return w.text(strings.Clone(v.String()), v.Len() == 0)
	case reflect.Pointer:
		return w.walkPointer(v)
	case reflect.Interface:
		if v.IsNil() {
			return nilImage
		}
		return w.walkDynamic(v.Elem())
	case reflect.Array:
		return w.elements(v)
	case reflect.Slice:
		if v.Len() > 0 && w.isForeign(v) {
			return foreignImage
		}
		return w.acyclic(v, w.elements)
	case reflect.Map:
		return w.acyclic(v, w.entries)
	}
	panic(fmt.Sprintf("image: cannot look into a %s", v.Type()))
}

// isForeign reports whether the walk leaves out the memory that v refers to, and records that.
func (w *walker) isForeign(v reflect.Value) bool {
	if !isForeign(v) {
		return false
	}
	if w.survey != nil {
		w.survey.Skipped = append(w.survey.Skipped, "mapped memory")
	}
	return true
}

// guarded returns a function like read whose image is Unread if read panics, as a method of a library may.
func guarded(read func(*walker, reflect.Value) *Image) func(*walker, reflect.Value) *Image {
	return func(w *walker, v reflect.Value) (out *Image) {
		defer func(depth int) {
			switch p := recover().(type) {
			case nil:
			case TooLarge, lockBusy:
				panic(p)
			default:
				w.depth = depth
				w.survey.recordUnread(v.Type())
				out = newUnread(fmt.Sprint("unread: ", p)).with(holdsStore)
			}
		}(w.depth)
		return read(w, v)
	}
}

// walkDynamic captures the value in an interface. Errors are compared by text, since they may carry stack traces that
// snapshots do not restore.
func (w *walker) walkDynamic(v reflect.Value) *Image {
	how := w.layoutOf(v.Type())
	if how.mark != "" {
		return w.walkCopy(v)
	}
	if how.isError {
		if text := errorImage(v); text != nil {
			return text
		}
	}

	in := w.walkCopy(v)
	switch {
	case how.stateless && how.hasTransactions:
		return transactionImage
	case how.stateless:
		return in
	case v.Kind() != reflect.Pointer || in.is(pending):
		return withType(in, v.Type().String())
	}

	// Each index of a database has the same rows, which must stay shared.
	at := place{typ: v.Type(), address: v.UnsafePointer(), length: -1}
	if w.seen[at] == nil {
		w.seen[at] = withType(in, v.Type().String())
	}
	return w.seen[at]
}

// walkCopy is like walk, but v need not be addressable: it may be a map element or the contents of an interface.
func (w *walker) walkCopy(v reflect.Value) *Image { return w.walk(addressable(v)) }

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	there := reflect.New(v.Type()).Elem()
	there.Set(v)
	return there
}

// walkPointer returns the image of a pointer's target.
func (w *walker) walkPointer(v reflect.Value) *Image {
	switch {
	case v.IsNil():
		return nilImage
	case w.isForeign(v):
		return foreignImage
	case w.outer != nil && !w.isPlain(v.Type()):
		return skippedImage
	case w.inReply && isMachine(v.Type()):
		return NewLeaf(Leaf, "(the machine)", false)
	}
	return w.once(place{typ: v.Type(), address: v.UnsafePointer()}, v.Elem(), w.walk)
}

// isMachine reports whether t has the methods of raft.FSM.
func isMachine(t reflect.Type) bool {
	_, applies := t.MethodByName("Apply")
	_, saves := t.MethodByName("Snapshot")
	_, restores := t.MethodByName("Restore")
	return applies && saves && restores
}

// once returns look(v), the image of the object at a place, and visits each object once. If the walk is already inside
// the object, it returns a back edge.
func (w *walker) once(at place, v reflect.Value, look func(reflect.Value) *Image) *Image {
	if known, ok := w.seen[at]; ok {
		if known == nil {
			known = NewLeaf(Leaf, "(back)", false).with(back | pending)
			w.seen[at] = known
		}
		return known
	}

	w.seen[at] = nil
	out := look(v)
	if edge := w.seen[at]; edge != nil && edge != out {
		edge.link = out
	}
	w.seen[at] = out
	return out
}

// acyclic returns look(v), the image of the map or slice v, whose elements may lead back to v.
func (w *walker) acyclic(v reflect.Value, look func(reflect.Value) *Image) *Image {
	holders := []reflect.Kind{reflect.Interface, reflect.Map, reflect.Slice, reflect.Struct, reflect.Array, reflect.Pointer}
	if v.Len() == 0 || !slices.Contains(holders, v.Type().Elem().Kind()) {
		return look(v)
	}

	at := place{v.Type(), v.UnsafePointer(), v.Len()}
	if _, isInside := w.seen[at]; !isInside {
		defer delete(w.seen, at)
	}
	return w.once(at, v, look)
}

func (w *walker) fields(v reflect.Value, how *layout) *Image {
	for _, f := range how.locks {
		w.locks.take(open(v.Field(f.index)), f)
	}
	for i := range how.marked {
		f := &how.marked[i]
		w.noteMarked(f.mark, f.Name, open(v.Field(f.Index[0])))
	}
	for _, i := range how.transactions {
		w.findInField(v, i)
	}

	parts := make([]Part, len(how.fields))
	for i := range parts {
		f := &how.fields[i]
		value := v.Field(f.Index[0])
		if !f.IsExported() {
			value = open(value)
		}
		parts[i] = Part{f.name, w.walk(value)}
	}

	out := join(Record, parts)
	out.how = how
	out.owner = how.owner
	out.traits |= how.traits
	if how.hasLayout || how.inHeap.Load() {
		out.traits |= pending
		w.shaped = append(w.shaped, out)
	}
	return out
}
