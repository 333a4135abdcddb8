//go:build linux && amd64

package exact

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// stress is the shared state of workers that run until they are stopped.
type stress struct {
	ctx     context.Context
	stop    atomic.Bool
	old     int32
	mu      sync.Mutex
	stopped bool
	sums    map[int]int
	goal    int // the program ends when a worker reaches this lap
}

//go:noinline
func (s *stress) work(i int) {
	if i > 0 && i == s.goal {
		os.Exit(0)
	}
	s.mu.Lock()
	s.sums[i%10] += i
	s.mu.Unlock()
}

func (s *stress) isStopped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stopped
}

// workers has a loop for each kind of flag. Each returns its number of laps.
var workers = map[string]func(*stress) int{
	"atomic type": func(s *stress) (i int) {
		for ; !s.stop.Load(); i++ {
			s.work(i)
		}
		return i
	},
	"atomic function": func(s *stress) (i int) {
		for ; atomic.LoadInt32(&s.old) == 0; i++ {
			s.work(i)
		}
		return i
	},
	"channel": func(s *stress) int {
		for i := 0; ; i++ {
			select {
			case <-s.ctx.Done():
				return i
			default:
				s.work(i)
			}
		}
	},
	"context": func(s *stress) (i int) {
		for ; s.ctx.Err() == nil; i++ {
			s.work(i)
		}
		return i
	},
	"lock": func(s *stress) int {
		for i := 0; ; i++ {
			s.mu.Lock()
			if s.stopped {
				s.mu.Unlock()
				return i
			}
			s.mu.Unlock()
			if i > 0 && i == s.goal {
				os.Exit(0)
			}
		}
	},
	"copy": func(s *stress) int {
		for i := 0; ; i++ {
			s.mu.Lock()
			stopped := s.stopped
			s.mu.Unlock()
			if stopped {
				return i
			}
			s.work(i)
		}
	},
	"method": func(s *stress) (i int) {
		for ; !s.isStopped(); i++ {
			s.work(i)
		}
		return i
	},
}

// finite has loops that look like those of workers, but end by themselves after n laps.
var finite = map[string]func(s *stress, n int){
	"sets its flag": func(s *stress, n int) {
		for i := 0; !s.stop.Load(); i++ {
			if i == n {
				s.stop.Store(true)
			}
		}
	},
	"sets its flag in a call": func(s *stress, n int) {
		for i := 0; !s.stop.Load(); i++ {
			s.storeAt(i, n)
		}
	},
	"cancels": func(s *stress, n int) {
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		for i := 0; ctx.Err() == nil; i++ {
			if i == n {
				cancel()
			}
		}
	},
	"counts its flag": func(s *stress, n int) {
		for s.old = int32(n); atomic.LoadInt32(&s.old) != 0; {
			atomic.AddInt32(&s.old, -1)
		}
	},
	"has a bound": func(s *stress, n int) {
		for i := 0; i < n && s.ctx.Err() == nil; i++ {
		}
	},
	"drains": func(_ *stress, n int) {
		n *= 10 // so that the watchdog sees a loop whose registers repeat
		c := make(chan struct{}, n)
		for range n {
			c <- struct{}{}
		}
		for {
			select {
			case <-c:
			default:
				return
			}
		}
	},
	"plain flag": func(s *stress, n int) {
		for i := 0; !s.stopped; i++ {
			s.stopAt(i, n)
		}
	},
}

//go:noinline
func (s *stress) stopAt(i, n int) { s.stopped = i == n }

//go:noinline
func (s *stress) storeAt(i, n int) {
	if i == n {
		s.stop.Store(true)
	}
}

// runWorkers lets two workers run for a while, and returns their laps.
func runWorkers(name string, d time.Duration, goal int) (a, b int) {
	ctx, cancel := context.WithCancel(context.Background())
	s, counts := &stress{ctx: ctx, sums: map[int]int{}, goal: goal}, make(chan int)
	for range 2 {
		go func() { counts <- workers[name](s) }()
	}
	time.Sleep(d)
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.stop.Store(true)
	atomic.StoreInt32(&s.old, 1)
	cancel()
	return <-counts, <-counts
}

func init() {
	subjects["workers"] = func() { // the first kind has the free second, and the others must do without
		for _, name := range os.Args[4:] {
			d := must(time.ParseDuration(os.Args[3]))
			a, b := runWorkers(name, d, 0)
			if fmt.Println(name, a, b, time.Now().UnixNano()); a+b < int(d/(20*time.Nanosecond)) {
				panic("fewer laps than a plain run makes")
			}
		}
	}
	subjects["awaited"] = func() {
		a, b := runWorkers(os.Args[3], must(time.ParseDuration(os.Args[4])), 200_000)
		fmt.Print("timed out after laps ", a, b)
	}
	subjects["rare clock"] = func() {
		n := 0
		for from := time.Now(); n%100_000 != 0 || time.Since(from) < 100*time.Microsecond; {
			n++
		}
		fmt.Print(n)
	}
	subjects["finite"] = func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		from := time.Now()
		finite[os.Args[3]](&stress{ctx: ctx}, 100_000)
		fmt.Print(time.Since(from) < time.Millisecond)
	}
}

// repeats runs a subject twice, and returns the second run. Both must have one output, one journal, and no warning.
func repeats(t *testing.T, o Options, args ...string) (r *Run) {
	var outputs, journals [2]bytes.Buffer
	for i := range outputs {
		command := exec.Command(os.Args[0], append([]string{"subject"}, args...)...)
		command.Stdout, command.Stderr, o.Journal = &outputs[i], &outputs[i], &journals[i]
		r = must(Start(command, o))
		if err := r.Wait(); err != nil || len(r.Doubts()) > 0 {
			t.Fatalf("%s, seed %d: %v, doubts %q\n%s", args, o.Seed, err, r.Doubts(), &outputs[i])
		}
	}
	arguments := regexp.MustCompile(`(call \d+) .*`) // they include process IDs
	if outputs[0].String() != outputs[1].String() {
		t.Errorf("%s, seed %d: first %q, then %q", args, o.Seed, &outputs[0], &outputs[1])
	} else if arguments.ReplaceAllString(journals[0].String(), "$1") !=
		arguments.ReplaceAllString(journals[1].String(), "$1") {
		t.Errorf("%s, seed %d: the journals differ", args, o.Seed)
	}
	return r
}

// TestWorkersRepeat: workers that run until a flag is set make the same number of laps in each run, at least as many as
// in a plain run, and without a stop for each.
func TestWorkersRepeat(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "each run computes for a second")
	t.Parallel()
	r := repeats(t, Options{}, append([]string{"workers", "2ms"}, slices.Sorted(maps.Keys(workers))...)...)
	if stops := r.scheduler.progress.waits.Load(); stops > 10_000 {
		t.Errorf("%d stops", stops)
	}
	repeats(t, Options{Seed: 3, Orders: true}, "workers", "10ms", "atomic type")
}

// TestWorkersBeatTimeouts: a test may wait for a worker's result with a timeout, be it short or long.
func TestWorkersBeatTimeouts(t *testing.T) {
	needTracing(t)
	for name := range workers {
		for _, timeout := range []string{"1ms", "5s"} {
			if out, warnings := warningsOf(t, nil, "awaited", name, timeout); out != "" || len(warnings) > 0 {
				t.Errorf("%s within %s: %q, doubts %q", name, timeout, out, warnings)
			}
		}
	}
}

// TestJournalOmitsTheWatchdog: its stops depend on the host's speed, and change nothing.
func TestJournalOmitsTheWatchdog(t *testing.T) {
	needTracing(t)
	repeats(t, Options{}, "rare clock")
}

// TestFiniteLoopsTakeNoTime: a loop that is wrongly taken for a worker would make its test time out.
func TestFiniteLoopsTakeNoTime(t *testing.T) {
	needTracing(t)
	for name := range finite {
		if out, warnings := warningsOf(t, nil, "finite", name); out != "true" || len(warnings) > 0 {
			t.Errorf("%s: %q, doubts %q", name, out, warnings)
		}
	}
}
