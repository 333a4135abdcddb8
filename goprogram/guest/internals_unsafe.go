//go:build wasip1

package guest

import (
	"reflect"
	"runtime"
	"unsafe"
)

// This file implements runtimeInternals. The builder leaves it out for a version of Go that is not supported. The
// offsets of fields differ between versions, so they come from the runtime's own type information.

//go:linkname typesByString reflect.typesByString
func typesByString(name string) []unsafe.Pointer

//go:linkname toType reflect.toType
func toType(unsafe.Pointer) reflect.Type

//go:linkname spanOfHeap runtime.spanOfHeap
func spanOfHeap(p uintptr) unsafe.Pointer

// typePointers is the runtime's iterator over the pointers of an object.
type typePointers struct {
	_, _, _ uintptr
	_       unsafe.Pointer
}

//go:linkname typePointersOf runtime.(*mspan).typePointersOfUnchecked
func typePointersOf(span unsafe.Pointer, base uintptr) typePointers

//go:linkname nextPointer runtime.typePointers.next
func nextPointer(tp typePointers, limit uintptr) (typePointers, uintptr)

//go:linkname forEachG runtime.forEachG
func forEachG(func(g unsafe.Pointer))

//go:linkname statusOf runtime.readgstatus
func statusOf(g unsafe.Pointer) uint32

//go:linkname isSystemGoroutine runtime.isSystemGoroutine
func isSystemGoroutine(g unsafe.Pointer, fixed bool) bool

// gcTrigger is the runtime's reason to start a cycle.
type gcTrigger struct {
	kind int
	now  int64
	_    uint32
}

//go:linkname gcStart runtime.gcStart
func gcStart(gcTrigger)

//go:linkname gcAssistAlloc runtime.gcAssistAlloc
func gcAssistAlloc(g unsafe.Pointer)

// The variables are declared smaller than they are, so that the linker keeps the runtime's definitions.
var (
	//go:linkname allp runtime.allp
	allp byte
	//go:linkname gcController runtime.gcController
	gcController byte
	//go:linkname gcPhase runtime.gcphase
	gcPhase byte
	//go:linkname startNano time.startNano
	startNano byte
)

// Some states of a goroutine.
const (
	running = 2
	dead    = 6
)

// goRuntime has the offsets of the runtime's fields.
type goRuntime struct {
	spanStart, spanElementSize uintptr
	waitSince, creator         uintptr // of a goroutine
	assistCredit               uintptr // likewise
	processor                  reflect.Type
	main                       unsafe.Pointer // the goroutine that runs the exports
}

func init() {
	span, g, p := runtimeStruct("mspan"), runtimeStruct("g"), runtimeStruct("p")
	if span == nil || g == nil || p == nil {
		refuseRuntime("its types")
	}

	complete := true
	offset := func(t reflect.Type, name string) uintptr {
		f, ok := t.FieldByName(name)
		complete = complete && ok
		return f.Offset
	}
	r := &goRuntime{spanStart: offset(span, "startAddr"), spanElementSize: offset(span, "elemsize"),
		waitSince: offset(g, "waitsince"), creator: offset(g, "gopc"),
		assistCredit: offset(g, "gcAssistBytes"), processor: p}
	forEachG(func(g unsafe.Pointer) {
		if statusOf(g) == running {
			r.main = g
		}
	})
	switch {
	case !complete || r.main == nil:
		refuseRuntime("its goroutines or spans")
	case !r.pacer().agreesWithMemStats():
		refuseRuntime("its collector's counters")
	}
	internals = r
}

// refuseRuntime fails the installation on a runtime that differs from the supported release of its version.
func refuseRuntime(part string) {
	trap("the runtime of " + runtime.Version() + " is not as expected: " + part + " cannot be read. " +
		"Build with an unchanged release of Go, and without GOEXPERIMENT")
}

func runtimeStruct(name string) reflect.Type {
	pointers := typesByString("*runtime." + name)
	if len(pointers) != 1 {
		return nil
	}
	return toType(pointers[0]).Elem()
}

func (*goRuntime) pointerTypes(name string) (types []reflect.Type) {
	for _, t := range typesByString(name) {
		types = append(types, toType(t))
	}
	return types
}

func word(p unsafe.Pointer, offset uintptr) *uintptr { return (*uintptr)(unsafe.Add(p, offset)) }

func (r *goRuntime) Object(p unsafe.Pointer) (base unsafe.Pointer, size uintptr) {
	span := spanOfHeap(uintptr(p))
	if span == nil {
		return nil, 0
	}
	size = *word(span, r.spanElementSize)
	return unsafe.Add(p, -int((uintptr(p)-*word(span, r.spanStart))%size)), size
}

func (r *goRuntime) Pointers(base unsafe.Pointer, size uintptr) (offsets []uintptr) {
	pointers := typePointersOf(spanOfHeap(uintptr(base)), uintptr(base))
	for {
		var at uintptr
		if pointers, at = nextPointer(pointers, uintptr(base)+size); at == 0 {
			return offsets
		}
		offsets = append(offsets, at-uintptr(base))
	}
}

// mark is a time at which no goroutine has begun to wait. The scheduler clears that time when a goroutine runs, and
// only tracebacks read it.
const mark = 1

// forEachGoroutine calls f for the goroutines that the program has started, and that have not ended.
func (r *goRuntime) forEachGoroutine(f func(g unsafe.Pointer)) {
	var all []unsafe.Pointer
	forEachG(func(g unsafe.Pointer) { all = append(all, g) })
	for _, g := range all {
		if status := statusOf(g); g != r.main && status != running && status != dead && !isSystemGoroutine(g, false) {
			f(g)
		}
	}
}

func (r *goRuntime) goroutines() (list []goroutine) {
	r.forEachGoroutine(func(g unsafe.Pointer) {
		list = append(list, goroutine{creator: *word(g, r.creator), marked: *word(g, r.waitSince) == mark})
	})
	return list
}

func (r *goRuntime) markGoroutines() {
	r.forEachGoroutine(func(g unsafe.Pointer) { *word(g, r.waitSince) = mark })
}

func (r *goRuntime) afterFuncs() (functions []uintptr) {
	for _, p := range *(*[]unsafe.Pointer)(unsafe.Pointer(&allp)) {
		heap := reflect.NewAt(r.processor, p).Elem().FieldByName("timers").FieldByName("heap")
		for i := range heap.Len() {
			timer := heap.Index(i).FieldByName("timer").Elem()
			// A stopped timer stays in the heap for a while, without a time.
			if arg := timer.FieldByName("arg").Elem(); arg.Kind() == reflect.Func && timer.FieldByName("when").Int() > 0 {
				functions = append(functions, arg.Pointer())
			}
		}
	}
	return functions
}

func (*goRuntime) monotonicOrigin() *int64 { return (*int64)(unsafe.Pointer(&startNano)) }

// stackSize relies on the bounds of the stack being a goroutine's first two words, as compiled code does.
func (r *goRuntime) stackSize() uintptr { return *word(r.main, 8) - *word(r.main, 0) }

func (*goRuntime) pacer() *pacer { return (*pacer)(unsafe.Pointer(&gcController)) }

func (*goRuntime) marking() bool { return gcPhase != 0 }

func (*goRuntime) startCycle() {
	const (
		byTime  = 1       // the trigger for a program that has not collected for two minutes
		distant = 1 << 62 // a time that is later than that
	)
	gcStart(gcTrigger{kind: byTime, now: distant})
}

// assist must be called on the main goroutine. It gives that a debt, which the runtime rounds up.
func (r *goRuntime) assist() {
	*(*int64)(unsafe.Add(r.main, r.assistCredit)) = -1
	gcAssistAlloc(r.main)
}
