package periodic

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// fakeReplica leads in term 1, and has at most one program, with the updates a and b. Its time is that of a bubble.
type fakeReplica struct {
	t     *testing.T
	start time.Time
	log   nodetest.Log

	mu         sync.Mutex
	term       uint64
	confirmErr error
	program    *fsm.CanisterInfo
	edits      int
	// calls has "METHOD@TIME" for each call. Each takes latency, and ends with result and err.
	calls   []string
	latency time.Duration
	result  fsm.Result
	err     error
}

// scenario runs a test on a replica whose program has the given section.
func scenario(t *testing.T, section string, test func(*fakeReplica)) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeReplica{t: t, start: time.Now(), term: 1, result: fsm.Result{Status: fsm.StatusReplied}}
		r.install(1, section)
		stop := Start(Config{Term: r.leaderTerm, Confirm: r.confirm, Canisters: r.canisters, Submit: r.submit,
			Logger: slog.New(slog.NewTextHandler(&r.log, nil))})
		defer stop()
		time.Sleep(pollInterval / 2) // so that the test never acts at the time of a poll
		test(r)
	})
}

func (r *fakeReplica) leaderTerm() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.term
}

func (r *fakeReplica) confirm(context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.confirmErr
}

func (r *fakeReplica) canisters() []*fsm.CanisterInfo {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := []*fsm.CanisterInfo{{ID: 9, Name: "empty", Life: fsm.Running}}
	if r.program != nil {
		all = append(all, new(*r.program))
	}
	return all
}

func (r *fakeReplica) submit(ctx context.Context, m fsm.Message) (wire.Answer, error) {
	if err := m.Validate(); err != nil || m.Canister != "p" || m.Session != 0 {
		r.t.Errorf("the message is %+v: %v", m, err)
	}
	r.mu.Lock()
	r.calls = append(r.calls, fmt.Sprint(m.Method, "@", time.Since(r.start)))
	latency, answer, err := r.latency, wire.Answer{Result: r.result}, r.err
	r.mu.Unlock()

	select {
	case <-time.After(latency):
		return answer, err
	case <-ctx.Done():
		return wire.Answer{}, ctx.Err()
	}
}

func (r *fakeReplica) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

// install gives the canister a new module.
func (r *fakeReplica) install(id fsm.CanisterID, section string) {
	r.change(func() {
		r.edits++
		r.program = &fsm.CanisterInfo{ID: id, Name: "p", Life: fsm.Running,
			Module: sha256.Sum256(fmt.Append(nil, r.edits)),
			Program: &canister.Program{Updates: []string{"a", "b"}, Queries: []string{"q"},
				Sections: map[string][]byte{metadata.PeriodicSection: []byte(section)}}}
	})
}

// expect lets time pass, and checks the calls that began since it last returned.
func (r *fakeReplica) expect(during time.Duration, want ...string) {
	r.t.Helper()
	time.Sleep(during)
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.Sort(r.calls)
	if !slices.Equal(r.calls, slices.Sorted(slices.Values(want))) {
		r.t.Errorf("the calls are %v, want %v", r.calls, want)
	}
	r.calls = nil
}

// expectLog checks the ends of all lines of the log.
func (r *fakeReplica) expectLog(want ...string) {
	r.t.Helper()
	lines := slices.Collect(strings.Lines(r.log.String()))
	if !slices.EqualFunc(lines, want, func(line, end string) bool { return strings.HasSuffix(line, end+"\n") }) {
		r.t.Errorf("the log is %q, want the ends %q", lines, want)
	}
}

func TestEachMethodHasItsPeriod(t *testing.T) {
	scenario(t, "a 2s\nb 3s\n", func(r *fakeReplica) {
		r.expect(5*time.Second, "a@100ms", "a@2.1s", "a@4.1s", "b@100ms", "b@3.1s")
		r.expectLog()
	})
}

func TestDeadlinesAreRoundedToTheNearestPoll(t *testing.T) {
	scenario(t, "a 1.001s\nb 1.099s\n", func(r *fakeReplica) {
		r.expect(2*time.Second, "a@100ms", "a@1.1s", "b@100ms", "b@1.2s")
	})
}

func TestSlowCallsDoNotPileUp(t *testing.T) {
	scenario(t, "a 1s\n", func(r *fakeReplica) {
		r.change(func() { r.latency = 4520 * time.Millisecond })
		r.expect(4*time.Second, "a@100ms")
		r.change(func() { r.latency = 0 })
		r.expect(2*time.Second, "a@4.7s", "a@5.7s")

		// The scheduler stops without waiting for a result.
		r.change(func() { r.latency = time.Hour })
		r.expect(time.Second, "a@6.7s")
	})
}

func TestUpgradesKeepDeadlines(t *testing.T) {
	scenario(t, "a 10s\n", func(r *fakeReplica) {
		r.expect(6*time.Second, "a@100ms")
		r.install(1, "a 10s\n")
		r.expect(6*time.Second, "a@10.1s")
		r.install(1, "a 1h\nb 1h\n")
		r.expect(10*time.Second, "b@12.1s")
		r.install(1, "a 2s\n")
		r.expect(3*time.Second, "a@22.1s", "a@24.1s")
		r.install(1, "")
		r.expect(2 * time.Hour)
	})
}

func TestOnlyAConfirmedLeaderCalls(t *testing.T) {
	scenario(t, "a 5s\n", func(r *fakeReplica) {
		r.expect(time.Second, "a@100ms")
		r.change(func() { r.term = 2 })
		r.expect(time.Second, "a@1.1s")
		r.change(func() { r.term = 0 })
		r.expect(10 * time.Second)
		r.change(func() { r.term, r.confirmErr = 3, errors.New("no majority") })
		r.expect(10 * time.Second)
		r.change(func() { r.confirmErr = nil })
		r.expect(time.Second, "a@22.1s")
	})
}

func TestStoppedAndDeletedProgramsGetNoCalls(t *testing.T) {
	scenario(t, "a 10s\n", func(r *fakeReplica) {
		r.expect(time.Second, "a@100ms")
		r.change(func() { r.program.Life = fsm.Stopped })
		r.expect(time.Second)
		r.change(func() { r.program.Life = fsm.Running })
		r.expect(9*time.Second, "a@10.1s")
		r.change(func() { r.program.Life = fsm.Stopping })
		r.expect(20 * time.Second)
		r.change(func() { r.program = nil })
		r.expect(20 * time.Second)
		r.install(2, "a 1h\n")
		r.expect(time.Second, "a@51.1s")
		r.expectLog()
	})
}

func TestOvertakenCallsAreNotLogged(t *testing.T) {
	for name, overtake := range map[string]func(*fakeReplica){
		"stop":     func(r *fakeReplica) { r.program.Life = fsm.Stopped },
		"delete":   func(r *fakeReplica) { r.program = nil },
		"upgrade":  func(r *fakeReplica) { r.program.Module[0]++ },
		"election": func(r *fakeReplica) { r.term = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, "a 1h\n", func(r *fakeReplica) {
				r.change(func() { r.latency, r.result.Status = 2*time.Second, fsm.StatusRefused })
				r.expect(time.Second, "a@100ms")
				r.change(func() { overtake(r) })
				r.expect(5 * time.Second)
				r.expectLog()
			})
		})
	}
}

func TestFailuresAreLoggedOnceAMinute(t *testing.T) {
	scenario(t, "a 20s\n", func(r *fakeReplica) {
		r.change(func() { r.result = fsm.Result{Status: fsm.StatusTrapped, Text: "canister trapped: panic: no\nstack"} })
		r.expect(90*time.Second, "a@100ms", "a@20.1s", "a@40.1s", "a@1m0.1s", "a@1m20.1s")
		const first, second = `program=p method=a failures=1 err="trapped: panic: no"`, `=3 err="trapped: panic: no"`
		r.expectLog(first, second)

		// The first failure of a new module is logged at once.
		r.install(1, "a 20s\n")
		r.change(func() { r.result = reply(r.t, `(variant { Err = "full" })`) })
		r.expect(20*time.Second, "a@1m40.1s")
		r.expectLog(first, second, `failures=2 err=full`)

		r.change(func() { r.result = reply(r.t, `(variant { Ok })`) })
		time.Sleep(2 * logInterval)
		r.expectLog(first, second, `failures=2 err=full`)
	})
}

// reply returns a result of a method that returns an error.
func reply(t *testing.T, text string) fsm.Result {
	d, err := candid.Parse("service : { a : () -> (variant { Ok; Err : text }) }")
	if err != nil {
		t.Fatal(err)
	}
	data, err := candid.Encode(text, d.Methods["a"].Results)
	if err != nil {
		t.Fatal(err)
	}
	return fsm.Result{Status: fsm.StatusReplied, Reply: data}
}

func TestAFullQueueDoesNotCostAPeriod(t *testing.T) {
	scenario(t, "a 24h\n", func(r *fakeReplica) {
		r.change(func() { r.err = errors.New("busy") })
		r.expect(2*time.Second, "a@100ms", "a@1.1s")
		r.change(func() { r.err = nil })
		r.expect(time.Minute, "a@2.1s")
		r.expectLog("failures=1 err=busy")
	})
}

func TestMalformedLinesAreIgnored(t *testing.T) {
	scenario(t, "\xff\x00\nb 1ns\nq 1s\nmissing 1s\na 1h\na 1h\nb", func(r *fakeReplica) {
		r.expect(time.Minute, "a@100ms")
		r.expectLog()
	})
}
