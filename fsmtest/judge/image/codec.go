package image

import (
	"encoding/binary"
	"errors"
)

// This file encodes an image, so that the user's test binary can send it to the process that compares.
//
// An encoding lists each node once, after its parts, so the root comes last. Numbers are varints, and a text follows
// its length.
//
//	node = form flags traits formulas sum(8 bytes) text name(typ) name(owner) count part...
//	part = name distance     the distance counts nodes back from this one
//	name = 0 text | number   the number counts, from 1, the names that were written as texts
//
// Both ends come from one build, so it has no version.

const (
	zeroFlag = 1 << iota
	unreadFlag
)

// maxDepth bounds the nesting of an image, so that the functions that descend it stay within a goroutine's stack.
const maxDepth = 250_000

// Encode returns an image as bytes for Decode. Shared subtrees stay shared. A nil image has no bytes.
func Encode(m *Image) []byte {
	if m == nil {
		return nil
	}
	e := encoder{nodes: map[*Image]int{}, names: map[string]int{}}
	e.node(m)
	return e.data
}

// encoder writes an encoding to data.
type encoder struct {
	data []byte
	// nodes has the number of each node that was written, from 0.
	nodes map[*Image]int
	// names has the number of each name that was written, from 1.
	names map[string]int
	// parts is a stack with the numbers of the parts of the nodes that are not yet written.
	parts []int
}

// node writes m unless that was done, and returns its number.
func (e *encoder) node(m *Image) int {
	if n, ok := e.nodes[m]; ok {
		return n
	}
	first := len(e.parts)
	for _, p := range m.Parts {
		n := e.node(p.Image)
		e.parts = append(e.parts, n)
	}

	flags := 0
	if m.Zero {
		flags |= zeroFlag
	}
	if m.Unread {
		flags |= unreadFlag
	}
	for _, n := range [...]int{int(m.Form), flags, int(m.traits), int(m.formulas)} {
		e.number(n)
	}
	e.data = binary.LittleEndian.AppendUint64(e.data, m.Sum)
	e.text(m.Text)
	e.name(m.typ)
	e.name(m.owner)

	self := len(e.nodes)
	e.number(len(m.Parts))
	for i, p := range m.Parts {
		e.name(p.Name)
		e.number(self - e.parts[first+i])
	}
	e.parts = e.parts[:first]
	e.nodes[m] = self
	return self
}

func (e *encoder) number(n int) { e.data = binary.AppendUvarint(e.data, uint64(n)) }

func (e *encoder) text(s string) {
	e.number(len(s))
	e.data = append(e.data, s...)
}

func (e *encoder) name(s string) {
	n := e.names[s]
	e.number(n)
	if n == 0 {
		e.text(s)
		e.names[s] = len(e.names) + 1
	}
}

// Decode returns the image that Encode has written. The data may be corrupt, since it comes from the user's process.
func Decode(data []byte) (*Image, error) {
	d := decoder{data: data, texts: string(data)}
	var root *Image
	for d.at < len(data) && d.err == nil {
		root = d.node()
	}
	if d.err != nil {
		return nil, d.err
	}
	return root, nil
}

var (
	errCorrupt = errors.New("the image of a state is corrupt")
	errTooDeep = errors.New("the image of a state is nested too deeply")
)

// decoder reads an encoding.
type decoder struct {
	data []byte
	// texts is a copy of data, which all decoded strings share.
	texts string
	// at is the offset of the next byte.
	at int
	// err is set once the data is found invalid.
	err error

	// nodes has the nodes that were read, in order.
	nodes []*Image
	// depths has the height of each node's subtree, for maxDepth.
	depths []int
	// names has the names that were read, in order.
	names []string
}

func (d *decoder) node() *Image {
	m := &Image{Form: Form(d.number(int(Table)))}
	flags := d.number(zeroFlag | unreadFlag)
	m.Zero = flags&zeroFlag != 0
	m.Unread = flags&unreadFlag != 0
	m.traits = traits(d.number(1<<31 - 1))
	m.formulas = formulas(d.number(1<<16 - 1))
	if len(d.take(8)) == 8 {
		m.Sum = binary.LittleEndian.Uint64(d.data[d.at-8:])
	}
	m.Text = d.text()
	m.typ = d.name()
	m.owner = d.name()

	depth := 0
	if n := d.number((len(d.data) - d.at) / 2); n > 0 { // a part takes two bytes at least
		m.Parts = make([]Part, n)
	}
	for i := range m.Parts {
		name, distance := d.name(), d.number(len(d.nodes))
		if distance == 0 {
			d.err = errCorrupt
			return nil
		}
		n := len(d.nodes) - distance
		m.Parts[i] = Part{name, d.nodes[n]}
		depth = max(depth, d.depths[n]+1)
	}
	if depth > maxDepth {
		d.err = errTooDeep
	}

	d.nodes = append(d.nodes, m)
	d.depths = append(d.depths, depth)
	return m
}

// number reads a number up to limit. After an error it returns 0.
func (d *decoder) number(limit int) int {
	n, size := binary.Uvarint(d.data[d.at:])
	if size <= 0 || n > uint64(limit) || d.err != nil {
		d.err = errCorrupt
		return 0
	}
	d.at += size
	return int(n)
}

func (d *decoder) take(n int) string {
	if n > len(d.data)-d.at {
		d.err = errCorrupt
		return ""
	}
	d.at += n
	return d.texts[d.at-n : d.at]
}

func (d *decoder) text() string { return d.take(d.number(len(d.data))) }

func (d *decoder) name() string {
	if n := d.number(len(d.names)); n > 0 {
		return d.names[n-1]
	}
	name := d.text()
	d.names = append(d.names, name)
	return name
}
