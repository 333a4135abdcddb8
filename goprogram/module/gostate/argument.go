package gostate

import (
	"bytes"
	"errors"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

const (
	// baselineWords bounds the offset of the argument within a state.Baseline, in words.
	baselineWords = 16
	// maxArgumentBytes bounds the length of an argument. It is far more than a message carries.
	maxArgumentBytes = 64 << 20
)

// Argument returns the Candid or JSON with which the program's New was called.
//
// The module keeps the argument for the next upgrade, in a state.Baseline to which a package variable points. The
// variable has no name in the memory, so Argument tries each variable that points into the heap.
func (s *State) Argument() (argument []byte, err error) {
	s.begin(Options{Steps: openSteps})

	var found bool
	err = catchFailure(func() {
		for at := s.runtime.variablesStart(); at < s.sections.staticEnd && !found; at += wordSize {
			if object := s.mem.word(at); s.runtime.isInHeap(object) && object%wordSize == 0 {
				_ = catchUnreadable(func() { argument, found = s.argumentIn(object) })
			}
		}
	})
	if err == nil && !found {
		err = errors.New("the module does not show the argument of its New")
	}
	return argument, err
}

// argumentIn returns the argument, if the object at an address is a state.Baseline. In that struct, the argument's
// slice directly precedes an interface that holds the state.
func (s *State) argumentIn(baseline uint64) (argument []byte, found bool) {
	const sliceBytes = 3 * wordSize
	for slice := baseline; slice < baseline+baselineWords*wordSize; slice += wordSize {
		root := slice + sliceBytes
		if s.mem.word(root) != s.root.t.at || s.mem.word(root+wordSize) != s.mem.word(s.root.at) {
			continue
		}

		data, length := s.mem.word(slice), s.mem.word(slice+wordSize)
		if length == 0 || length > maxArgumentBytes {
			continue
		}
		if b := s.mem.bytes(data, length); bytes.HasPrefix(b, []byte("DIDL")) || codec.IsStored(b) {
			return bytes.Clone(b), true
		}
	}
	return nil, false
}
