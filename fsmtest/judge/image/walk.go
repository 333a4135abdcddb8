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
	*compiledRule
	// seen has the image of each object that was reached. While the walk is still inside an object, its entry is nil,
	// or the back edge that leads to it.
	seen  map[objectKey]*Image
	locks *locks
	// visited counts the values, for MaxParts.
	visited int
	// depth is the current nesting, for maxDepth.
	depth int
	// inReply is set if the value is a result of Apply, and not a machine.
	inReply bool

	// survey, if not nil, receives the types that the walk skips and the stores that it reads.
	survey *Survey
	// surveyed has the types whose typeInfo.skipped was added to survey.
	surveyed map[*typeInfo]bool
	// markedWalker walks the values that the user has declared local (marked.go). It is nil until it is needed.
	markedWalker *walker
	// main is nil, except in a markedWalker, where it is the walker that builds the image.
	main *walker
	// files has the image of each SQLite file that was read, by path.
	files map[string]*Image
	// pools has the images that readHeldConnections has read, by connection pool.
	pools map[*sql.DB]*Image
	// now is the machine's time, or zero.
	now time.Time

	// needsSecond is set if a database must be read through an open transaction, in a second walk (transactions.go).
	needsSecond bool
	// isSecond is set in that second walk.
	isSecond bool
	// transactions has the open transactions that the first walk has found.
	transactions []transaction
	// seenByFirst is the first walk's seen. It is nil in the first walk.
	seenByFirst map[objectKey]*Image
	// searched has the pointers that findTransactions has followed.
	searched map[objectKey]bool

	// layoutStructs has the images of the structs that may be parts of containers with a layout, for normalize.
	layoutStructs []*Image
	// heaps has the elements of each slice that is a heap, in their original order.
	heaps [][]Part
}

func (r *compiledRule) newWalker(l *locks) *walker {
	return &walker{compiledRule: r, locks: l, seen: map[objectKey]*Image{}, surveyed: map[*typeInfo]bool{},
		files: map[string]*Image{}, searched: map[objectKey]bool{}}
}

// second returns the walker for a second walk. It keeps the locks, so that the transactions stay open.
func (w *walker) second() *walker {
	next := w.newWalker(w.locks)
	next.isSecond = true
	next.transactions = w.transactions
	next.seenByFirst = w.seen
	next.survey = w.survey
	*next.survey = Survey{}
	return next
}

// objectKey identifies an object in memory by address and type, since a struct and its first field share an address.
type objectKey struct {
	typ     reflect.Type
	address address
	length  int // the length, for a slice or map; -1 for a pointer in an interface
}

// MaxParts bounds the values that one walk visits.
const MaxParts = 3_000_000

// TooLarge is the panic value that aborts a walk after MaxParts values: the state machine is too large to compare.
// It is also used for a chain of over 100,000 pointers.
type TooLarge struct{}

// walkRoot is like walkCopy, but reads the value even if Rule.Local names its type.
func (w *walker) walkRoot(v reflect.Value) *Image {
	switch {
	case !v.IsValid():
		return nilImage
	case v.Kind() != reflect.Pointer || v.IsNil():
		return w.walkAs(addressable(v), w.infoOf(v.Type()))
	}
	return w.walkOnce(objectKey{typ: v.Type(), address: v.UnsafePointer()}, v.Elem(), func(v reflect.Value) *Image {
		return w.walkAs(v, w.infoOf(v.Type()))
	})
}

// walk returns the image of v, which must be addressable and free of reflect's read-only flag; see accessible.
func (w *walker) walk(v reflect.Value) *Image {
	info := w.infoOf(v.Type())
	if info.mark != "" && w.main == nil {
		w.noteMarked(info.mark, "", v)
		return nilImage
	}
	return w.walkAs(v, info)
}

// walkAs is like walk for a value whose typeInfo is known, and does not check whether the type is declared local.
func (w *walker) walkAs(v reflect.Value, info *typeInfo) *Image {
	if w.main != nil && w.visited >= maxMarkedParts {
		return skippedImage
	}
	w.count()
	if info.skipped != nil && w.survey != nil && !w.surveyed[info] {
		w.surveyed[info] = true
		w.survey.add(info.skipped)
	}

	var out *Image
	w.depth++
	switch {
	case info.stateless:
		// A value without state is left out, but a transaction in it may hold a database's pending writes.
		w.findTransactions(v)
		out = skippedImage
	case info.customRead != nil:
		out = info.customRead(w, v)
	case v.Kind() == reflect.Struct:
		out = w.walkStruct(v, info)
	default:
		out = w.walkByKind(v)
	}
	w.depth--
	return out
}

// count counts one more value. It panics with TooLarge beyond the limits.
func (w *walker) count() {
	if w.visited++; w.visited > MaxParts || w.depth > maxDepth {
		panic(TooLarge{})
	}
}

// walkByKind returns the image of a value that is no struct, and has no custom reader.
func (w *walker) walkByKind(v reflect.Value) *Image {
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
		if v.Len() > 0 && w.skipsUnmanaged(v) {
			return unmanagedImage
		}
		return w.textImage(strings.Clone(v.String()), v.Len() == 0)
	case reflect.Pointer:
		return w.walkPointer(v)
	case reflect.Interface:
		if v.IsNil() {
			return nilImage
		}
		return w.walkDynamic(v.Elem())
	case reflect.Array:
		return w.walkList(v)
	case reflect.Slice:
		if v.Len() > 0 && w.skipsUnmanaged(v) {
			return unmanagedImage
		}
		return w.walkCollection(v, w.walkList)
	case reflect.Map:
		return w.walkCollection(v, w.walkMap)
	}
	panic(fmt.Sprintf("image: cannot look into a %s", v.Type()))
}

// skipsUnmanaged reports whether v refers to memory that Go does not manage, and if so notes that in the survey.
func (w *walker) skipsUnmanaged(v reflect.Value) bool {
	if !isUnmanaged(v) {
		return false
	}
	if w.survey != nil {
		w.survey.Skipped = append(w.survey.Skipped, "mapped memory")
	}
	return true
}

// recovering wraps read, so that a panic, as in a method of a library, gives an Unread image. The panics that abort a
// whole walk pass through.
func recovering(read func(*walker, reflect.Value) *Image) func(*walker, reflect.Value) *Image {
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
	info := w.infoOf(v.Type())
	if info.mark != "" {
		return w.walkCopy(v)
	}
	if info.isError {
		if text := errorImage(v); text != nil {
			return text
		}
	}

	in := w.walkCopy(v)
	switch {
	case info.stateless && info.hasTransactions:
		return transactionImage
	case info.stateless:
		return in
	case v.Kind() != reflect.Pointer || in.is(unnormalized):
		return withType(in, v.Type().String())
	}

	// withType makes a copy, which is cached here: each index of a database points to the same rows, and their images
	// must stay shared.
	at := objectKey{typ: v.Type(), address: v.UnsafePointer(), length: -1}
	if w.seen[at] == nil {
		w.seen[at] = withType(in, v.Type().String())
	}
	return w.seen[at]
}

// walkCopy is like walk, but v need not be addressable: it may be a map element or the contents of an interface.
func (w *walker) walkCopy(v reflect.Value) *Image { return w.walk(addressable(v)) }

// addressable returns v, or an addressable copy of v.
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
	case w.skipsUnmanaged(v):
		return unmanagedImage
	case w.main != nil && !w.isPlain(v.Type()):
		return skippedImage
	case w.inReply && isMachine(v.Type()):
		return NewLeaf(Leaf, "(the machine)", false)
	}
	return w.walkOnce(objectKey{typ: v.Type(), address: v.UnsafePointer()}, v.Elem(), w.walk)
}

// isMachine reports whether t has the methods of raft.FSM.
func isMachine(t reflect.Type) bool {
	_, applies := t.MethodByName("Apply")
	_, saves := t.MethodByName("Snapshot")
	_, restores := t.MethodByName("Restore")
	return applies && saves && restores
}

// walkOnce returns look(v), the image of the object with the given key, and visits each object once. If the walk is
// already inside the object, it returns a back edge, whose link is set when the object's image is finished.
func (w *walker) walkOnce(at objectKey, v reflect.Value, look func(reflect.Value) *Image) *Image {
	if known, ok := w.seen[at]; ok {
		if known == nil {
			known = NewLeaf(Leaf, "(back)", false).with(backEdge | unnormalized)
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

// walkCollection returns look(v), the image of the map or slice v. Its elements may lead back to v, so v is in w.seen
// while the walk is inside it.
func (w *walker) walkCollection(v reflect.Value, look func(reflect.Value) *Image) *Image {
	holders := []reflect.Kind{reflect.Interface, reflect.Map, reflect.Slice, reflect.Struct, reflect.Array,
		reflect.Pointer}
	if v.Len() == 0 || !slices.Contains(holders, v.Type().Elem().Kind()) {
		return look(v)
	}

	at := objectKey{v.Type(), v.UnsafePointer(), v.Len()}
	if _, isInside := w.seen[at]; !isInside {
		defer delete(w.seen, at)
	}
	return w.walkOnce(at, v, look)
}

// walkStruct returns the image of a struct, with the fields that info lists.
func (w *walker) walkStruct(v reflect.Value, info *typeInfo) *Image {
	// The locks come first, since they guard the other fields.
	for _, f := range info.locks {
		w.locks.take(accessible(v.Field(f.index)), f)
	}

	// These fields are not in the image, but the survey and the second walk need them.
	for i := range info.marked {
		f := &info.marked[i]
		w.noteMarked(f.mark, f.Name, accessible(v.Field(f.Index[0])))
	}
	for _, i := range info.transactions {
		w.findInField(v, i)
	}

	parts := make([]Part, len(info.fields))
	for i := range parts {
		f := &info.fields[i]
		value := v.Field(f.Index[0])
		if !f.IsExported() {
			value = accessible(value)
		}
		parts[i] = Part{f.name, w.walk(value)}
	}

	out := join(Record, parts)
	out.info = info
	out.owner = info.owner
	out.traits |= info.traits
	if info.hasLayout || info.inHeap.Load() {
		out.traits |= unnormalized
		w.layoutStructs = append(w.layoutStructs, out)
	}
	return out
}
