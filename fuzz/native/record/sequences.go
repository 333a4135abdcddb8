package record

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// This file turns the logs of package tap into the sequences of a Recording: one for each instance of the program that
// a test has created, without duplicates, and within limits.

const (
	// maxCalls limits the calls or entries of a Recording.
	maxCalls = 10_000
	// maxBytes limits the total size of their arguments and replies.
	maxBytes = 8 << 20
)

// addCalls adds the sequences in the logs of one test's processes.
func (r *recorder) addCalls(test string, logs ...[]wire.Call) {
	var sequences [][]wire.Call
	unfit := false
	for _, log := range logs {
		for _, c := range log {
			r.Called[c.Method] = r.Called[c.Method] || !c.Failed
			unfit = unfit || c.Unfit
		}
		sequences = append(sequences, splitByInstance(log)...)
	}

	if unfit {
		r.addProblem("%s has an argument that is over 16 KiB or that no message can carry, such as invalid UTF-8 or "+
			"a value with only an unmarshaler", test)
	}
	if len(sequences) > 0 {
		r.Tests++
		r.sequencesByTest = append(r.sequencesByTest, sequences)
	}
}

// splitByInstance returns a sequence for each instance in a log. It drops the calls whose argument no message can
// carry.
func splitByInstance(log []wire.Call) (sequences [][]wire.Call) {
	index := map[int]int{}
	for _, c := range log {
		if c.Unfit {
			continue
		}
		i, known := index[c.Instance]
		if !known {
			i = len(sequences)
			index[c.Instance] = i
			sequences = append(sequences, nil)
		}
		sequences[i] = append(sequences[i], c)
	}

	for _, calls := range sequences {
		useOneClock(calls)
	}
	return sequences
}

// useOneClock gives all calls times from the test's injected clock, if any call has read that clock. A call that has
// not read it gets the previous reading, or else the first.
func useOneClock(calls []wire.Call) {
	last := slices.IndexFunc(calls, func(c wire.Call) bool { return c.Injected })
	for i := 0; last >= 0 && i < len(calls); i++ {
		if calls[i].Injected {
			last = i
		}
		calls[i].Time = calls[last].Time
	}
}

// selectSequences fills in Recording.Sequences, without duplicates. It takes one sequence from each test in turn, so
// that a property test with thousands of them cannot crowd out the others.
func (r *recorder) selectSequences() {
	seen := map[[sha256.Size]byte]bool{}
	var calls, bytes, dropped int

	for len(r.sequencesByTest) > 0 {
		for i, log := range r.sequencesByTest {
			r.sequencesByTest[i] = log[1:]
			sequence := log[0]
			key, size := summarize(sequence)

			switch {
			case seen[key]:
			case calls+len(sequence) > maxCalls || bytes+size > maxBytes:
				dropped += len(sequence)
			default:
				seen[key] = true
				calls += len(sequence)
				bytes += size
				r.Sequences = append(r.Sequences, sequence)
			}
		}
		r.sequencesByTest = slices.DeleteFunc(r.sequencesByTest, func(log [][]wire.Call) bool { return len(log) == 0 })
	}

	if dropped > 0 {
		r.addProblem("%d more calls did not fit into the recording", dropped)
	}
}

// summarize returns a key that is the same for duplicate sequences, and the size of the messages in bytes. The key
// covers each call's method, argument, success, and time since the first call in whole seconds.
func summarize(calls []wire.Call) (key [sha256.Size]byte, size int) {
	h := sha256.New()
	for _, c := range calls {
		fmt.Fprintf(h, "%s %x %t %d\n", c.Method, c.Arg, c.Failed, time.Duration(c.Time-calls[0].Time)/time.Second)
		size += len(c.Arg) + len(c.Reply)
	}
	h.Sum(key[:0])
	return key, size
}
