package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const (
	roundsMeasured  = 1500 // rounds in one run
	roundsBetween   = 100  // rounds from the start of one job to that of the next
	roundRuns       = 3    // runs with each kind of job; the kinds are interleaved
	areaOfRounds    = 32768
	pagesOfOneRound = 64
)

// timings holds the measured durations of rounds. The field concurrent has those of the rounds that ran during a
// background job, and alone those of the other rounds.
type timings struct {
	concurrent, alone []time.Duration
	longest           []time.Duration // for each run, the slowest round that ran concurrently with a job
	capturing         []time.Duration
}

// job is background work, such as writing a checkpoint, that runs concurrently with rounds. It receives a snapshot of
// the state and its log index, and must release the snapshot.
type job func(m *machine, captured raft.FSMSnapshot, index uint64) error

// rounds measures rounds that run concurrently with checkpoints and merges. As baselines, it measures the same rounds
// with a busy thread, and with the same number of bytes being written to a plain file.
func (b *run) rounds() error {
	var running, writing, checkpoints timings
	for range roundRuns {
		var sizes []uint64
		var took []time.Duration
		err := b.concurrentRounds("checkpoints", &checkpoints, func(m *machine, captured raft.FSMSnapshot, index uint64) error {
			before, start := bytesPassed(), time.Now()
			err := m.persist(captured, index)
			if err == nil {
				_, err = m.checkpoints.Merge()
			}
			sizes, took = append(sizes, bytesPassed()-before), append(took, time.Since(start))
			return err
		})
		if err != nil {
			return err
		}
		data := newPlain(4096, 4).bytes
		n := 0
		err = b.concurrentRounds("plain writes", &writing, func(_ *machine, captured raft.FSMSnapshot, _ uint64) error {
			captured.Release()
			size := sizes[n%len(sizes)]
			n++
			_, err := writePlainly(filepath.Join(b.dir, "plain"), data, int(size))
			return err
		})
		if err != nil {
			return err
		}
		err = b.concurrentRounds("a running thread", &running, func(_ *machine, captured raft.FSMSnapshot, _ uint64) error {
			captured.Release()
			keepRunning(median(took))
			return nil
		})
		if err != nil {
			return err
		}
	}
	b.pauses(&running, &writing, &checkpoints)
	return nil
}

// concurrentRounds runs rounds and periodically starts a concurrent job, unless one is still running.
func (b *run) concurrentRounds(name string, t *timings, do job) (err error) {
	b.config.Progress("rounds beside " + name)
	m, err := b.newMachine("rounds")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.close(), os.RemoveAll(m.dir)) }()
	write := func(method string, pages, seed int) error {
		return m.apply(message("memory", method, fmt.Sprintf("area=%d pages=%d seed=%d", areaOfRounds, pages, seed)))
	}
	if err := errors.Join(m.install("memory"), write("sequential", areaOfRounds, 1), m.checkpoint()); err != nil {
		return err
	}
	debug.FreeOSMemory() // otherwise memory of earlier runs is freed during these rounds
	var busy atomic.Bool
	ended := make(chan error, roundsMeasured/roundsBetween+1)
	started := 0
	var concurrent []time.Duration
	for i := range roundsMeasured {
		if err = b.ctx.Err(); err != nil {
			break
		}
		if i%roundsBetween == 0 && !busy.Load() {
			start := time.Now()
			captured, err := m.Snapshot()
			if err != nil {
				return err
			}
			t.capturing = append(t.capturing, time.Since(start))
			busy.Store(true)
			index := m.index
			started++
			go func() {
				err := do(m, captured, index)
				busy.Store(false)
				ended <- err
			}()
		}
		during := busy.Load()
		start := time.Now()
		if err = write("random", pagesOfOneRound, i+2); err != nil {
			break
		}
		if took := time.Since(start); during {
			concurrent = append(concurrent, took)
		} else if !busy.Load() {
			t.alone = append(t.alone, took)
		}
	}
	for range started {
		err = errors.Join(err, <-ended)
	}
	t.concurrent = append(t.concurrent, concurrent...)
	t.longest = append(t.longest, quantile(concurrent, 1))
	return err
}

// pauses records the round latencies in the results. The target applies to the extra delay during checkpoints, compared
// with rounds that ran while the same number of bytes was written to an ordinary file. That leaves out the delay from
// disk contention alone.
func (b *run) pauses(running, writing, checkpoints *timings) {
	alone := slices.Concat(running.alone, writing.alone, checkpoints.alone)
	b.figure(roundTimes("nothing", alone, []time.Duration{quantile(alone, 1)}))
	b.figure(roundTimes("a thread of low priority that does nothing but run", running.concurrent, running.longest))
	b.figure(roundTimes("plain writes of as many bytes as checkpoints, with one sync each", writing.concurrent, writing.longest))
	b.figure(roundTimes(fmt.Sprintf("checkpoints of %d MiB and their merges", areaOfRounds>>8), checkpoints.concurrent, checkpoints.longest))
	middle := median(checkpoints.concurrent)
	for _, of := range []struct {
		which         string
		ours, plainly time.Duration
	}{
		{"99th of 100", quantile(checkpoints.concurrent, 0.99), quantile(writing.concurrent, 0.99)},
		{"longest of a run, median of runs", median(checkpoints.longest), median(writing.longest)},
	} {
		x := float64(of.ours-of.plainly) / float64(max(middle, 1))
		b.figure(display.Figure{Work: "extra delay of rounds during checkpoints over plain writes, relative to their " +
			"median: " + of.which, Goal: "2x",
			Measured: fmt.Sprintf("%.2fx: %.2f and %.2f ms", x, millis(of.ours), millis(of.plainly)), Met: x <= 2, Values: map[string]float64{"ratio": x}})
	}
	b.figure(display.Figure{Work: "capturing a state on the apply goroutine, longest", Measured: fmt.Sprintf("%.1f us", millis(quantile(checkpoints.capturing, 1))*1000),
		Values: map[string]float64{"us": millis(quantile(checkpoints.capturing, 1)) * 1000}})
}

func roundTimes(concurrent string, d, longest []time.Duration) display.Figure {
	middle, late := median(d), quantile(d, 0.99)
	return display.Figure{Work: fmt.Sprintf("%d rounds of %d pages during %s", len(d), pagesOfOneRound, concurrent),
		Measured: fmt.Sprintf("median %.2f ms, 99th of 100 %.2f ms (%.1fx), longest %.1f", millis(middle), millis(late), ratio(late, middle), millis(quantile(longest, 1))),
		Values:   map[string]float64{"median ms": millis(middle), "99th ms": millis(late), "longest ms": millis(quantile(longest, 1))}}
}

// keepRunning keeps a dedicated thread busy for d, at the priority of the checkpoint writer, and then returns.
func keepRunning(d time.Duration) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		_ = unix.Setpriority(unix.PRIO_PROCESS, 0, 15)
		for start := time.Now(); time.Since(start) < d; {
		}
	}()
	<-done
}

// bytesPassed returns the bytes that the process has passed to write system calls, or 0 if the kernel does not count
// them.
func bytesPassed() (n uint64) {
	text, _ := os.ReadFile("/proc/self/io")
	for line := range strings.Lines(string(text)) {
		if got, _ := fmt.Sscanf(line, "wchar: %d", &n); got == 1 {
			return n
		}
	}
	return 0
}
