package record

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// maxCalls and maxBytes limit a Recording.
const maxCalls, maxBytes = 10_000, 8 << 20

// add splits the logs of one test's processes into sequences.
func (r *recorder) add(test string, logs ...[]wire.Call) {
	var sequences [][]wire.Call
	unfit := false
	for _, log := range logs {
		for _, c := range log {
			r.Called[c.Method] = r.Called[c.Method] || !c.Failed
			unfit = unfit || c.Unfit
		}
		sequences = append(sequences, split(log)...)
	}

	if unfit {
		r.problem("%s has an argument that is over 16 KiB or that no message can carry, such as invalid UTF-8 or "+
			"a value with only an unmarshaler", test)
	}
	if len(sequences) > 0 {
		r.Tests++
		r.logs = append(r.logs, sequences)
	}
}

// split returns the calls on each state.
func split(log []wire.Call) (sequences [][]wire.Call) {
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

// useOneClock puts all calls on the injected clock, if any has read it. The other calls get its previous reading, or
// else its first.
func useOneClock(calls []wire.Call) {
	last := slices.IndexFunc(calls, func(c wire.Call) bool { return c.Injected })
	for i := 0; last >= 0 && i < len(calls); i++ {
		if calls[i].Injected {
			last = i
		}
		calls[i].Time = calls[last].Time
	}
}

// choose fills in Recording.Sequences. The tests take turns, so that a property test cannot crowd out the others.
func (r *recorder) choose() {
	seen := map[[sha256.Size]byte]bool{}
	var calls, bytes, dropped int

	for len(r.logs) > 0 {
		for i, log := range r.logs {
			r.logs[i] = log[1:]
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
		r.logs = slices.DeleteFunc(r.logs, func(log [][]wire.Call) bool { return len(log) == 0 })
	}

	if dropped > 0 {
		r.problem("%d more calls did not fit into the recording", dropped)
	}
}

// summarize returns a hash of the calls and their outcomes, and the size of their messages.
func summarize(calls []wire.Call) (key [sha256.Size]byte, size int) {
	h := sha256.New()
	for _, c := range calls {
		fmt.Fprintf(h, "%s %x %t %d\n", c.Method, c.Arg, c.Failed, time.Duration(c.Time-calls[0].Time)/time.Second)
		size += len(c.Arg) + len(c.Reply)
	}
	h.Sum(key[:0])
	return key, size
}
