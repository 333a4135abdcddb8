package fsmtest

import (
	"encoding/binary"
	"flag"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// inputTime is the time after which a fuzz worker starts no new work on an input. Go kills a worker that spends 10 s on
// one.
const inputTime = 3 * time.Second

// firstInputs is the size of the inputs that the fuzzer begins with, in bytes.
const firstInputs = 256

// freshCommands is the number of random commands appended to those that a fuzz input encodes. They are seeded by a
// checksum of the input, so they vary even when a mutation changes only one or two commands.
const freshCommands = 16

// Fuzz is like Run, but Go's coverage-guided fuzzer generates the commands. It runs neither the simulated clusters nor
// the test with pauses between commands.
func Fuzz(f *testing.F, o Options) {
	f.Helper()
	for seed := range uint64(4) {
		data := make([]byte, firstInputs)
		r := rand.New(rand.NewPCG(seed, 0))
		for i := 0; i < len(data); i += 8 {
			binary.LittleEndian.PutUint64(data[i:], r.Uint64())
		}
		f.Add(data)
	}
	// Turn off Go's minimizer. It would spend a minute on each input that reaches new code, and try no other input
	// meanwhile. This package shrinks failures itself.
	if !isGiven("test.fuzzminimizetime") {
		_ = flag.Set("test.fuzzminimizetime", "0x") // a Go version without this flag keeps its default
	}
	z := &fuzzer{o: o, isWorker: isGiven("test.fuzzworker"), noted: map[*check]bool{}}
	if !z.isWorker {
		newRunner(f, o).preflight()
	}
	f.Fuzz(z.try)
}

// preflight fails the test if the commands cause no visible change in the state machine, and logs which state the
// comparison of memory skips. One fuzz input may be too short to cause a change, so preflight applies the same command
// lists as Run until it has seen one.
func (rn *runner) preflight() {
	rn.t.Helper()
	defer refuseTooLarge(rn.t)
	until := time.Now().Add(defaultTime)
	for seed := uint64(1); seed <= defaultSeeds; seed++ {
		s := rn.generate(seed)
		out := rn.runScript(s, variant{})
		if rn.reportFailure(s, out) {
			return
		}
		rn.recordCoverage(s, out)
		rn.sample(s)
		// The notes about Options.Ignore need as many lists as in Run.
		if rn.coverage.anyChange() && (len(rn.Ignore) == 0 || time.Now().After(until)) {
			break
		}
	}
	rn.checkCoverage()
	if text := rn.skipped(); text != "" && !rn.failed {
		rn.t.Log(strings.TrimSpace(text))
	}
}

func isGiven(name string) (given bool) {
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == name })
	return given
}

// fuzzer is the state that a process keeps between inputs.
type fuzzer struct {
	o        Options
	isWorker bool            // this is a fuzz worker, so inputs are limited to inputTime
	noted    map[*check]bool // checks that have produced a note, so that it is not repeated
	longest  int             // length of the longest list that finished within the limit
}

// try checks the command list that a fuzz input encodes.
func (z *fuzzer) try(t *testing.T, data []byte) {
	began, rn := time.Now(), newRunner(t, z.o)
	rn.noted = z.noted
	from := &fuzzSource{data, rand.NewPCG(uint64(crc32.ChecksumIEEE(data)), 0)}
	r := rand.New(from)
	var commands [][]byte
	for tail := 0; tail < freshCommands && len(commands) < rn.Commands; {
		if len(from.left) == 0 {
			tail++
		}
		commands = append(commands, rn.Command(r))
	}
	if z.isWorker {
		if len(commands) > 2*z.longest && len(data) > firstInputs {
			t.Skip("the machine may be too slow for a list of this length")
		}
		rn.deadline = began.Add(inputTime)
	}
	rn.checkScript(rn.script(r, commands))
	rn.reportUnconfirmed(rn.unconfirmed)
	if !rn.isOverdue() {
		z.longest = max(z.longest, len(commands))
	}
}

// deadlineIn returns the time d from now, or the fuzzer's deadline for the current input if that is earlier.
func (rn *runner) deadlineIn(d time.Duration) time.Time {
	if end := rn.now().Add(d); rn.deadline.IsZero() || end.Before(rn.deadline) {
		return end
	}
	return rn.deadline
}

func (rn *runner) isOverdue() bool { return !rn.deadline.IsZero() && time.Now().After(rn.deadline) }

// fuzzSource is a rand.Source that takes its numbers from the bytes of a fuzz input. When those run out it continues
// with pseudo-random numbers rather than zeros: rand rejects some values, and would loop forever on zeros.
type fuzzSource struct {
	left []byte
	then *rand.PCG
}

func (f *fuzzSource) Uint64() uint64 {
	if len(f.left) == 0 {
		return f.then.Uint64()
	}
	var next [8]byte
	f.left = f.left[copy(next[:], f.left):]
	// Scramble the bytes so that each one matters: rand's IntN uses only some bits of a number.
	return rand.NewPCG(0, binary.LittleEndian.Uint64(next[:])).Uint64()
}
