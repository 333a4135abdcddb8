package state

import "slices"

const (
	// minPart and maxPart bound the size of a buffer. A small state must not pay for a large one.
	minPart, maxPart = 4 << 10, 1 << 20
	// sharedSize is the size from which bytes of the state become a part, instead of being copied.
	sharedSize = 16 << 10
	// headroom is what reserve leaves for the numbers and scalars that are appended to out directly.
	headroom = 1024
)

// output collects a saved state in parts. The collector is off meanwhile, so a single buffer that grows would leave
// several times its size behind.
type output struct {
	parts  [][]byte
	sealed int    // the bytes in parts
	out    []byte // follows the parts
}

// reserve makes room in out for n bytes and the headroom.
func (o *output) reserve(n int) {
	if cap(o.out)-len(o.out) < n+headroom {
		o.nextBuffer(n + headroom)
	}
}

func (o *output) nextBuffer(least int) {
	o.seal(o.out)
	o.out = make([]byte, 0, max(least, minPart, min(o.sealed, maxPart)))
}

func (o *output) seal(part []byte) {
	if len(part) > 0 {
		o.parts = append(o.parts, part)
		o.sealed += len(part)
	}
}

// appendCopy appends a copy of data.
func (o *output) appendCopy(data []byte) {
	o.reserve(len(data))
	o.out = append(o.out, data...)
}

// appendShared appends data, which must not change while the parts are in use.
func (o *output) appendShared(data []byte) {
	if len(data) < sharedSize {
		o.appendCopy(data)
		return
	}
	o.seal(o.out)
	o.seal(data)
	o.out = o.out[len(o.out):]
}

// take returns all parts, and leaves o empty.
func (o *output) take() [][]byte {
	o.seal(o.out)
	parts := o.parts
	*o = output{}
	return parts
}

// textStart is the position of a text: in a part, which may still be out, and in the whole output.
type textStart struct{ part, inPart, inAll int }

// beginText leaves a byte for the length of a text. It must end before another begins.
func (o *output) beginText() textStart {
	o.out = append(o.out, 0)
	return textStart{part: len(o.parts), inPart: len(o.out), inAll: o.sealed + len(o.out)}
}

func (o *output) endText(start textStart) {
	n, at := o.sealed+len(o.out)-start.inAll, start.inPart
	switch {
	case start.part < len(o.parts):
		part, length := o.parts[start.part], appendNumber(nil, n)
		o.parts = slices.Replace(o.parts, start.part, start.part+1, part[:at-1], length, part[at:])
		o.sealed += len(length) - 1
	case n < 0x80:
		o.out[at-1] = byte(n)
	default:
		o.out = slices.Replace(o.out, at-1, at, appendNumber(nil, n)...)
	}
}
