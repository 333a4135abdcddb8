package value

import "github.com/lockstep-raft/lockstep/goprogram/guest/codec"

// Call is a successful call of a Go package, as the head of the list of all such calls in a sequence. The list is
// immutable, so saved states share it.
type Call struct {
	// Label is that of the call's step, and Center the cost center of its method (see package runner).
	Label, Center int
	// Arg and Reply are nil if they are longer than MaxMessageBytes. Decoded has the values that Reply holds in JSON
	// (see Cache.InJSON), or is nil.
	Arg, Reply, Decoded []byte
	// Index is a message with the index that a raft.FSM got with the call, or nil.
	Index []byte
	Older *Call
	// Memo is what the generator of arguments has derived from the call, or nil.
	Memo any
}

// HasAtLeast reports whether the list has n or more calls.
func (c *Call) HasAtLeast(n int) bool {
	for ; c != nil && n > 0; n-- {
		c = c.Older
	}
	return n <= 0
}

// Then returns the list with another call. Of a step's repetitions it keeps the last, since a label names one reply.
func (c *Call) Then(next Call) *Call {
	if c != nil && c.Label == next.Label {
		c = c.Older
	}
	if len(next.Arg) > MaxMessageBytes {
		next.Arg = nil
	}
	if len(next.Reply) > MaxMessageBytes {
		next.Reply = nil
	}

	// A call in JSON has its values in texts.
	if codec.IsJSON(next.Arg) {
		next.Arg = InCandid(next.Arg)
	}
	if r, ok := codec.ParseJSONReply(next.Reply); ok {
		next.Decoded = valuesOf(r.Text)
	}
	next.Older = c
	return &next
}
