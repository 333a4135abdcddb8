package infer

import (
	"fmt"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// place is a position in the arguments of a method, such as a field of the value in an envelope's payload. A pointer
// has the place of the value that it points to. All walks of a method share its places.
type place struct {
	parent   *place
	typ      types.Type
	children map[string]*place
	// element is the nearest element of a list, or case of an interface, at or above this place, or nil.
	element *place
	// A value that is decoded from the parent's bytes has a decoding, and a number at their start has a header.
	decoding *decoding
	header   *header
	// flags has the bits of a header's byte that the program clears.
	flags byte
	// isView is set if this is the parent's value again, as the result of a type assertion or in a new encoding.
	isView bool
	// shaped is set if a form may fix or decode something at or below this place.
	shaped bool
}

type decoding struct {
	format  command.Format
	dialect dialect
	offset  int // of the stream in the bytes
	index   int // of the value in the stream
}

type header struct {
	offset, width int
	bigEndian     bool
}

func (p *place) child(step string, t types.Type) *place {
	if p.children[step] == nil {
		if p.children == nil {
			p.children = map[string]*place{}
		}
		p.children[step] = &place{parent: p, typ: t, element: p.element}
	}
	return p.children[step]
}

func (p *place) field(v *types.Var) *place { return p.child("."+v.Name(), v.Type()) }

func (p *place) elem(t types.Type) *place {
	c := p.child("[]", t)
	c.element = c
	return c
}

func (p *place) prefix(h header) *place {
	c := p.child(fmt.Sprint("#", h), types.Typ[types.Uint64])
	c.header = &h
	return c
}

func (p *place) decodedAs(t types.Type, how decoding) *place {
	c := p.child(fmt.Sprint("@", how, t), t)
	c.decoding = &how
	c.markShaped()
	return c
}

func (p *place) markShaped() {
	for ; p != nil; p = p.parent {
		p.shaped = true
	}
}

// isDecoded reports whether any walk has found a type for the bytes at p.
func (p *place) isDecoded() bool {
	for _, child := range p.children {
		if child.decoding != nil {
			return true
		}
	}
	return false
}

// decodedRoot returns the decoded value that p is part of, or nil.
func (p *place) decodedRoot() *place {
	for p != nil && p.decoding == nil {
		p = p.parent
	}
	return p
}

// binding is what a walk assumes about the value at a place.
type binding struct {
	constant constant
	// other stands for a value that equals no constant of the program. A header also has such a value in constant.
	other bool
	// A pointer is present or absent.
	present, absent bool
}

type bindings map[*place]binding

// facts are the findings of one walk.
type facts struct {
	// touched has the places that are read in some part, and whole those that may be read in every part.
	touched, whole map[*place]bool
	// decoded and the two lists of tests are in the order of the source.
	decoded   []*place
	tested    []*place
	compared  map[*place]*comparison
	nilTested []*place
	// samples has valid texts for the places that reach a parser.
	samples map[*place][]string

	// keys has the constant keys by which each JSON object is read, and asserted the views of each JSON value.
	keys     map[*place][]string
	asserted map[*place][]*place
	// unchecked has the values with a type assertion that may panic, and looked the keys whose presence is tested.
	unchecked, looked map[*place]bool

	// foreign names a function of another format that decodes some bytes, or is "".
	foreign string
	// untyped has the bytes that are decoded into a variable whose type is not known.
	untyped []*place
	// keyed is set if a decoded value is a map in another format than JSON, and is read by constant keys.
	keyed bool
	// parsed is set if the program reads single bytes of an argument.
	parsed bool
	// incomplete is set if the walk has left out code.
	incomplete bool
}

func newFacts() *facts {
	return &facts{touched: map[*place]bool{}, whole: map[*place]bool{}, compared: map[*place]*comparison{},
		samples: map[*place][]string{}, keys: map[*place][]string{}, asserted: map[*place][]*place{},
		unchecked: map[*place]bool{}, looked: map[*place]bool{}}
}

func (f *facts) touch(p *place) {
	for ; p != nil; p = p.parent {
		f.touched[p] = true
	}
}

func (f *facts) use(p *place) {
	f.touch(p)
	f.whole[p] = true
}

// readsWithin reports whether the value that the pointer at p points to is read.
func (f *facts) readsWithin(p *place) bool {
	for _, child := range p.children {
		if f.touched[child] {
			return true
		}
	}
	return f.whole[p]
}

func (f *facts) addDecoded(p *place) {
	f.touch(p)
	f.decoded = ordered.Add(f.decoded, p)
}

func (f *facts) addComparison(p *place, c constant, dispatches bool) {
	f.tested = ordered.Add(f.tested, p)
	f.compared[p] = f.compared[p].with(c, dispatches)
}

// decodedFrom returns the values that are decoded from the bytes at p.
func (f *facts) decodedFrom(p *place) []*place {
	return slices.DeleteFunc(slices.Clone(f.decoded), func(d *place) bool { return d.parent != p })
}

// comparison has the constants that a value is compared with.
type comparison struct {
	constants []constant
	// dispatches is set if a switch or a table does that.
	dispatches bool
}

// maxConstants limits a comparison.
const maxConstants = 256

// with returns c, which may be nil, with a further constant.
func (c *comparison) with(k constant, dispatches bool) *comparison {
	if c == nil {
		c = &comparison{}
	}
	c.dispatches = c.dispatches || dispatches
	if len(c.constants) < maxConstants && !slices.ContainsFunc(c.constants, k.equals) {
		c.constants = append(c.constants, k)
	}
	return c
}
