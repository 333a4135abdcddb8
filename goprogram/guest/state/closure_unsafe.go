package state

import (
	"reflect"
	"runtime"
	"slices"
	"strings"
	"unsafe"
)

// Two closures behave alike if they have the same source code, and have captured the same. The module has no types for
// what they capture, and its words differ between builds wherever they are addresses. A digest replaces each address
// with what it stands for. It is 0 if one of them is not understood.

// maxDigestObjects bounds the objects that a closure with a digest reaches, and ends cycles.
const maxDigestObjects = 64

// digester computes the digests of closures that initialization has made.
type digester struct {
	*graph
	typed nodeIndex
	// isKept reports whether an upgrade keeps an object of known type. Its path then stands for it.
	isKept func(*node) bool

	objects int
	failed  bool
}

func newDigester(g *graph, isKept func(*node) bool) *digester {
	typed := indexOf(g.nodes, func(n *node) bool { return n.kind != untypedNode && n.layout != anchor })
	return &digester{graph: g, typed: typed, isKept: isKept}
}

// isClosure reports whether v is a function with captured variables.
func isClosure(v reflect.Value) bool {
	return v.Kind() == reflect.Func && !isReadOnly(*(*unsafe.Pointer)(v.Addr().UnsafePointer()))
}

// closureDigest returns the digest of a value for which isClosure holds.
func (d *digester) closureDigest(v reflect.Value) uint64 {
	if d.config.Heap == nil {
		return 0
	}
	d.objects = 0
	d.failed = false
	if sum := d.target(*(*unsafe.Pointer)(v.Addr().UnsafePointer())); !d.failed {
		return sum | 1
	}
	return 0
}

func (d *digester) fail() uint64 {
	d.failed = true
	return 0
}

// target returns the digest of the writable memory that p points to.
func (d *digester) target(p unsafe.Pointer) uint64 {
	if n := d.typed.containing(uintptr(p)); n != nil {
		if !d.isKept(n) {
			return d.fail()
		}
		sum := uint64(uintptr(p) - n.start())
		for ; n != d.top; n = n.parent {
			sum = mix(sum, n.step)
		}
		return sum
	}

	base, size := d.config.Heap.Object(p)
	if d.objects++; size == 0 || d.objects > maxDigestObjects {
		return d.fail()
	}
	skipped := uintptr(p) - uintptr(base)
	pointers := d.config.Heap.Pointers(base, size)
	if len(pointers) == 0 && (size-skipped < wordSize || skipped%wordSize != 0 || !isEntry(*(*uintptr)(p))) {
		return mixBytes(1, unsafe.Slice((*byte)(p), size-skipped))
	}
	if skipped != 0 {
		return d.fail()
	}
	return d.object(base, size, pointers)
}

// object returns the digest of a heap object whose pointers have the given offsets.
func (d *digester) object(base unsafe.Pointer, size uintptr, pointers []uintptr) (sum uint64) {
	isPointer := func(offset uintptr) bool { return slices.Contains(pointers, offset) }
	isFunction := !isPointer(0) && isEntry(*(*uintptr)(base))
	used := usedBytes(base, size)

	for offset := uintptr(0); offset < used && !d.failed; offset += wordSize {
		at := unsafe.Add(base, offset)
		word, next := *(*uintptr)(at), offset+wordSize
		if !isPointer(offset) {
			switch {
			case offset == 0 && isFunction:
				sum = d.code(word)
			case isPointer(next) && typeHash(*(*unsafe.Pointer)(at)) != 0: // an interface
				sum = mix(sum, uint64(typeHash(*(*unsafe.Pointer)(at))))
				if data := *(*unsafe.Pointer)(unsafe.Add(base, next)); isReadOnly(data) {
					d.fail()
				}
			default:
				sum = mix(sum, uint64(word))
			}
			continue
		}

		switch to := *(*unsafe.Pointer)(at); {
		case to == nil:
			sum = mix(sum, 0)
		case !isReadOnly(to):
			sum = mix(sum, d.target(to))
		case next >= used && isFunction && !isFunctionValue(to):
			// The compiler captures the dictionary of a generic function last. It describes types, which an upgrade
			// converts. An empty string would look the same, and has no data either.
			sum = mix(sum, 1)
		case isFunctionValue(to):
			sum = mix(sum, d.code(*(*uintptr)(to)))
		case next < used && !isPointer(next) && isReadOnlyText(to, *(*uintptr)(unsafe.Add(base, next))):
			sum = mixBytes(sum, unsafe.Slice((*byte)(to), *(*uintptr)(unsafe.Add(base, next))))
		default:
			d.fail()
		}
	}
	return sum
}

// code returns the digest of the source of the function that begins at entry.
func (d *digester) code(entry uintptr) uint64 {
	frame := ownFrame(entry)
	if usesRuntimeHash(frame.Function) || strings.HasPrefix(frame.Function, "reflect.") {
		return d.fail()
	}
	if method, isBound := strings.CutSuffix(frame.Function, "-fm"); isBound {
		if hash := d.config.Methods[method]; hash != "" {
			return mixString(1, hash)
		}
		return d.fail()
	}

	file := withoutVersion(frame.File)
	hashes := innermost(d.config.Functions[file], frame.Line) + innermost(d.config.Instances[file], frame.Line)
	isUsers := slices.Contains(d.config.Packages, file[:max(strings.LastIndexByte(file, '/'), 0)])
	switch {
	case hashes != "":
		return mixString(1, hashes)
	case isUsers || frame.Line <= 1: // the compiler has generated it
		return d.fail()
	}
	// A library's path has its version. The name of a function literal depends on where it was inlined.
	return mix(mixString(1, frame.File), uint64(frame.Line))
}

func isEntry(pc uintptr) bool {
	f := runtime.FuncForPC(pc)
	return f != nil && f.Entry() == pc
}

// isFunctionValue reports whether the constant at p is a function without captured variables.
func isFunctionValue(p unsafe.Pointer) bool {
	return uintptr(p)%wordSize == 0 && isEntry(*(*uintptr)(p))
}

func isReadOnlyText(p unsafe.Pointer, length uintptr) bool {
	return length == 0 || length < maxImageSize && isReadOnly(unsafe.Add(p, length-1))
}

// typeHeader is the beginning of the runtime's description of a type.
type typeHeader struct {
	size, pointerBytes         uintptr
	hash                       uint32
	_, align, fieldAlign, kind uint8
}

// methodTable is the beginning of the runtime's itab.
type methodTable struct {
	iface, typ unsafe.Pointer
	hash       uint32
}

// typeHash returns the hash of the type's name if word may be the first word of an interface, and otherwise 0. It does
// not depend on the build.
func typeHash(word unsafe.Pointer) uint32 {
	header := func(p unsafe.Pointer) *typeHeader {
		const firstAddress, kindMask = 64 << 10, 31
		if uintptr(p)%wordSize != 0 || uintptr(p) < firstAddress || !isReadOnly(p) {
			return nil
		}
		t := (*typeHeader)(p)
		isAligned := t.align == t.fieldAlign && slices.Contains([]uint8{1, 2, 4, 8}, t.align)
		if kind := reflect.Kind(t.kind & kindMask); !isAligned || kind == 0 || kind > reflect.UnsafePointer {
			return nil
		}
		if t.pointerBytes > t.size || t.size%uintptr(t.align) != 0 {
			return nil
		}
		return t
	}

	if t := header(word); t != nil {
		return t.hash
	}
	if uintptr(word)%wordSize == 0 && uintptr(word) >= 64<<10 && isReadOnly(word) {
		table := (*methodTable)(word)
		if t := header(table.typ); t != nil && header(table.iface) != nil && t.hash == table.hash {
			return t.hash
		}
	}
	return 0
}
