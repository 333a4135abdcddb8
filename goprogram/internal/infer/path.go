package infer

import (
	"fmt"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

// inputPath is an access path into the arguments of a method, such as "data, decoded as a Command, field Op". The paths
// form a tree, which all walks of a method share, so equal paths are the same pointer. A pointer in the input has the
// path of the value that it points to.
type inputPath struct {
	// parent is nil for a parameter.
	parent *inputPath
	// typ is the Go type of the value.
	typ types.Type
	// children has the longer paths so far, by a text for their last step, such as ".Op" or "[]".
	children map[string]*inputPath
	// kindScope is the nearest element of a list, or case of an interface, at or above this path, or nil. Each such
	// scope is split into kinds of command on its own, since the elements of a batch may differ in their kinds.
	kindScope *inputPath
	// decoding is set if the value is decoded from the parent's bytes.
	decoding *decoding
	// header is set if the value is a number at the start of the parent's bytes.
	header *header
	// flags has the bits of a header's byte that the program masks out.
	flags byte
	// isView is set if this is the parent's value again, as the result of a type assertion or in a new encoding.
	isView bool
	// needsShape is set if a form may fix or decode something at or below this path, so that the declared type alone
	// does not describe the value.
	needsShape bool
}

// decoding says how a value is decoded from bytes.
type decoding struct {
	format  command.Format
	dialect dialect
	// offset is the number of bytes before the encoded stream.
	offset int
	// index is the number of values before this one in the stream.
	index int
}

// header is an unsigned number in the bytes before an encoding, such as a first byte with the kind of command.
type header struct {
	// offset is the number of bytes before the number.
	offset int
	// width is the size of the number in bytes.
	width     int
	bigEndian bool
}

// child returns the path one step below p, and creates it with the type t on the first call.
func (p *inputPath) child(step string, t types.Type) *inputPath {
	if p.children[step] == nil {
		if p.children == nil {
			p.children = map[string]*inputPath{}
		}
		p.children[step] = &inputPath{parent: p, typ: t, kindScope: p.kindScope}
	}
	return p.children[step]
}

func (p *inputPath) field(v *types.Var) *inputPath { return p.child("."+v.Name(), v.Type()) }

// elem returns the path that stands for all elements of the list at p, whose type is t.
func (p *inputPath) elem(t types.Type) *inputPath {
	c := p.child("[]", t)
	c.kindScope = c
	return c
}

// headerField returns the path of a number at the start of the bytes at p.
func (p *inputPath) headerField(h header) *inputPath {
	c := p.child(fmt.Sprint("#", h), types.Typ[types.Uint64])
	c.header = &h
	return c
}

// decodedAs returns the path of the value of type t that is decoded from the bytes at p.
func (p *inputPath) decodedAs(t types.Type, how decoding) *inputPath {
	c := p.child(fmt.Sprint("@", how, t), t)
	c.decoding = &how
	c.markNeedsShape()
	return c
}

func (p *inputPath) markNeedsShape() {
	for ; p != nil; p = p.parent {
		p.needsShape = true
	}
}

// isDecoded reports whether any walk has found a type for the bytes at p.
func (p *inputPath) isDecoded() bool {
	for _, child := range p.children {
		if child.decoding != nil {
			return true
		}
	}
	return false
}

// decodedRoot returns the decoded value that p is part of, or nil.
func (p *inputPath) decodedRoot() *inputPath {
	for p != nil && p.decoding == nil {
		p = p.parent
	}
	return p
}

// binding is what a walk assumes about the value at a path.
type binding struct {
	// constant is the value, if it is an integer or a string.
	constant constant
	// other is set if the value equals no constant of the program. constant then has an unused number, for a header.
	other bool
	// present is set if the value is a pointer that is not nil.
	present bool
	// absent is set if the value is a nil pointer.
	absent bool
}

type bindings map[*inputPath]binding

// facts are the findings of one walk.
type facts struct {
	// accessed has the paths of which some part is read.
	accessed map[*inputPath]bool
	// escaped has the paths of which every part may be read, since they reach code that the walk does not follow.
	escaped map[*inputPath]bool
	// decoded has the paths of the decoded values, in the order in which the walk met them.
	decoded []*inputPath
	// comparedPaths has the keys of compared, in the order in which the walk met them.
	comparedPaths []*inputPath
	// compared has the constants that each path without a binding is compared with.
	compared map[*inputPath]*comparison
	// nilTested has the paths that are compared with nil, in the order in which the walk met them.
	nilTested []*inputPath
	// samples has valid texts for the paths that reach a parser, such as time.ParseDuration.
	samples map[*inputPath][]string

	// keys has the constant keys by which each JSON object is read.
	keys map[*inputPath][]string
	// asserted has the results of the type assertions on each JSON value.
	asserted map[*inputPath][]*inputPath
	// mayPanic is true for the JSON values with a type assertion that has no ok result.
	mayPanic map[*inputPath]bool
	// presenceTested is true for the members of JSON objects that are looked up with an ok result.
	presenceTested map[*inputPath]bool

	// unknownDecoder names a function that decodes some bytes in an unsupported format, or is "".
	unknownDecoder string
	// untypedDecodes has the bytes that are decoded into a variable whose type is not known.
	untypedDecodes []*inputPath
	// readsMapByKey is set if a decoded value is a map in another format than JSON, and is read by constant keys.
	readsMapByKey bool
	// parsesBytes is set if the program reads single bytes of an argument.
	parsesBytes bool
	// incomplete is set if the walk has left out code, at a limit or a goto.
	incomplete bool
}

func newFacts() *facts {
	return &facts{accessed: map[*inputPath]bool{}, escaped: map[*inputPath]bool{},
		compared: map[*inputPath]*comparison{},
		samples:  map[*inputPath][]string{}, keys: map[*inputPath][]string{}, asserted: map[*inputPath][]*inputPath{},
		mayPanic: map[*inputPath]bool{}, presenceTested: map[*inputPath]bool{}}
}

// markAccessed records that a part of the value at p is read, and thus a part of each value around it.
func (f *facts) markAccessed(p *inputPath) {
	for ; p != nil; p = p.parent {
		f.accessed[p] = true
	}
}

// markEscaped records that all of the value at p may be read.
func (f *facts) markEscaped(p *inputPath) {
	f.markAccessed(p)
	f.escaped[p] = true
}

// readsWithin reports whether the value that the pointer at p points to is read.
func (f *facts) readsWithin(p *inputPath) bool {
	for _, child := range p.children {
		if f.accessed[child] {
			return true
		}
	}
	return f.escaped[p]
}

func (f *facts) addDecoded(p *inputPath) {
	f.markAccessed(p)
	f.decoded = ordered.Add(f.decoded, p)
}

func (f *facts) addComparison(p *inputPath, c constant, dispatches bool) {
	f.comparedPaths = ordered.Add(f.comparedPaths, p)
	f.compared[p] = f.compared[p].with(c, dispatches)
}

// decodedFrom returns the values that are decoded from the bytes at p.
func (f *facts) decodedFrom(p *inputPath) []*inputPath {
	return slices.DeleteFunc(slices.Clone(f.decoded), func(d *inputPath) bool { return d.parent != p })
}

// comparison has the constants that a value is compared with.
type comparison struct {
	constants []constant
	// dispatches is set if a switch or a table of handlers makes one of the comparisons.
	dispatches bool
}

// maxConstants limits the constants of a comparison.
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
