package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/clustertest/internal/testbinary"
	leases "github.com/lockstep-raft/lockstep/examples/leases/fixed"
	"github.com/lockstep-raft/lockstep/examples/leases/fixed/client"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// leaseOptions returns the options of a service around the lease example, which has a generated client.
func leaseOptions(t *testing.T) Options {
	longtest.Require(t, "builds a Go package")
	return Options{Programs: []Program{{Path: "../examples/leases/fixed"}}, Model: func() any { return newLeaseModel() }}
}

// leaseModel specifies locks without renewals.
type leaseModel struct {
	leases map[string]leases.Lease
	tokens uint64
}

func newLeaseModel() *leaseModel { return &leaseModel{leases: map[string]leases.Lease{}} }

func (m *leaseModel) Holder(c Call, lock string) string {
	if l := m.leases[lock]; c.Time.Before(l.Until) {
		return l.Owner
	}
	return ""
}

func (m *leaseModel) Acquire(c Call, lock, owner string) (leases.Lease, error) {
	if m.Holder(c, lock) != "" {
		return leases.Lease{}, leases.ErrBusy
	}
	m.tokens++
	m.leases[lock] = leases.Lease{Owner: owner, Token: m.tokens, Until: c.Time.Add(leases.TTL)}
	return m.leases[lock], nil
}

func connect(c *Client) *client.Client {
	q, err := client.New(client.Config{URLs: c.URLs(), HTTPClient: c.HTTPClient()})
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(q.CloseClient)
	return q
}

// tokenSet fails the test if a fencing token is granted twice.
type tokenSet struct {
	mu   sync.Mutex
	seen map[uint64]bool
}

func (s *tokenSet) add(c *Client, token uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[token] {
		c.Errorf("token %d was granted twice", token)
	}
	s.seen[token] = true
}

// withMutex is a front end whose handlers share a set of tokens.
func withMutex(c *Client) {
	url := c.Serve("front", func(c *Client) http.Handler {
		q, tokens := connect(c), &tokenSet{seen: map[uint64]bool{}}
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			lease, err := q.Acquire(r.Context(), r.URL.Path, "front")
			if err != nil {
				http.Error(w, err.Error(), http.StatusConflict)
				return
			}
			tokens.add(c, lease.Token)
		})
	})
	c.Parallel(3, func(c *Client) {
		for c.Loop() {
			_, _ = fetch(c, "POST", fmt.Sprint(url, "/locks/", c.Rand.IntN(9)), 2*time.Second)
		}
	})
}

// withTicker has workers that must work again once the faults have ended.
func withTicker(c *Client) {
	tokens := &tokenSet{seen: map[uint64]bool{}}
	var grants atomic.Int32
	for _, name := range []string{"alice", "bob"} {
		c.Go(name, func(c *Client) {
			q, ticker := connect(c), time.NewTicker(250*time.Millisecond)
			defer ticker.Stop()
			for {
				select {
				case <-c.Context().Done():
					return
				case <-ticker.C:
				}
				lease, err := q.Acquire(c.Context(), fmt.Sprint(time.Now().Unix()), name)
				if err == nil {
					tokens.add(c, lease.Token)
					grants.Add(1)
				} else if !errors.Is(err, leases.ErrBusy) {
					c.Fatal(err) // without a deadline, only the end of the process ends a call
				}
			}
		})
	}

	time.Sleep(defaultDuration)
	before := grants.Load()
	time.Sleep(defaultDuration)
	if grants.Load() == before {
		c.Error("the workers have stopped")
	}
}

// withErrgroup has a worker that trusts the results of a group without an error. A crash must not end its goroutines.
func withErrgroup(c *Client) {
	var zeroTokens atomic.Int32
	c.Go("worker", func(c *Client) {
		q := connect(c)
		for batch := 0; c.Context().Err() == nil; batch++ {
			deadline, cancel := context.WithTimeout(c.Context(), 3*time.Second)
			group, ctx := errgroup.WithContext(deadline)
			granted := make([]leases.Lease, 4)
			for i := range granted {
				group.Go(func() (err error) {
					granted[i], err = q.Acquire(ctx, fmt.Sprint(batch, "/", i), "worker")
					return err
				})
			}

			err := group.Wait()
			cancel()
			for _, lease := range granted {
				if err == nil && lease.Token == 0 {
					zeroTokens.Add(1)
				}
			}
			time.Sleep(300 * time.Millisecond)
		}
	})

	time.Sleep(defaultDuration + time.Second)
	if zeroTokens.Load() > 0 {
		c.Error("a group has succeeded without its results")
	}
}

var correctServices = map[string]func(*Client){"mutex": withMutex, "ticker": withTicker, "errgroup": withErrgroup,
	"stream": withStream, "watches": withWatches}

func TestCorrectServicesPass(t *testing.T) {
	for name, test := range correctServices {
		t.Run(name, func(t *testing.T) {
			o := leaseOptions(t)
			o.MaxRate, o.Freeze = 10, true
			Run(t, o, test)
		})
	}
}

// Sessions begin with random numbers, and Go orders the goroutines of an instant at random. Neither may show.
func TestSeedOfAServiceRepeats(t *testing.T) {
	for name, test := range map[string]func(*Client){"mutex": withMutex, "stream": withStream, "watches": withWatches,
		"crowd": withCrowdOfWatches} {
		t.Run(name, func(t *testing.T) { checkSeedsRepeat(t, test) })
	}
}

func checkSeedsRepeat(t *testing.T, test func(*Client)) {
	failAtEnd := func(c *Client) {
		test(c)
		c.Error("the end")
	}
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := leaseOptions(t)
		if childOf == t.Name() {
			serve(t, o, failAtEnd)
		}
		if err := sim.Exact(); err != nil && layer == Simulated {
			t.Skip(err)
		}
		ts := newTestTester(t, o, failAtEnd)

		generate, seeds := ts.generateNoRaft, uint64(9)
		if layer == Simulated {
			generate, seeds = ts.generateSimulated, 2
		}
		for seed := range seeds {
			first, second := ts.runCase(t.Context(), generate(seed+1)), ts.runCase(t.Context(), generate(seed+1))
			if first.Service == nil || len(first.Service.Timeline.Lines) < 10 || !reflect.DeepEqual(first.Service, second.Service) {
				t.Errorf("seed %d does not repeat: %+v", seed+1, first.Failure)
			}
		}
	})
}

// unknownAsFailure tests a worker that takes an unknown outcome for a failure.
func unknownAsFailure(c *Client) {
	c.Go("worker", func(c *Client) {
		q := connect(c)
		for c.Context().Err() == nil {
			lock := fmt.Sprint(time.Now().UnixMilli())
			ctx, cancel := context.WithTimeout(c.Context(), 200*time.Millisecond)
			_, err := q.Acquire(ctx, lock, "worker")
			cancel()
			if err != nil {
				if holder, _ := q.Holder(c.Context(), lock); holder != "" {
					c.Error("the worker holds a lock that it believes free")
				}
			}
			time.Sleep(time.Second)
		}
	})
	time.Sleep(defaultDuration)
}

func TestReportSaysThatAnUnansweredCallRan(t *testing.T) {
	mustFail(t, leaseOptions(t), unknownAsFailure, "believes free", `worker +OUTAGE (lose-replies|cut-after|late)`,
		`Acquire\("\d+", "worker"\) → no answer; it ran at \S+ → {Owner: "worker", Token: \d+, Until: 2000-`)
}

// TestBusyClients is also run with the defects of TestDefectsOfTheClusterAreFound.
func TestBusyClients(t *testing.T) {
	o := leaseOptions(t)
	o.Layer, o.Seeds, o.Duration = Simulated, 2, minDuration
	withoutShrinking(t)
	err := run(t, o, func(c *Client) {
		c.Parallel(3, func(c *Client) {
			// A client with one URL stays at a follower.
			q, _ := client.New(client.Config{URLs: c.URLs()[c.ID-1 : c.ID], HTTPClient: c.HTTPClient()})
			for c.Loop() {
				lock := fmt.Sprint(c.Rand.IntN(3))
				_, _ = q.Acquire(c.Context(), lock, "owner")
				_, _ = q.Holder(c.Context(), lock)
			}
		})
	}, folders{cases: t.TempDir(), reports: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
}

// The simulation's checks, checkAcknowledgement and the model must each see the calls of the generated client.
func TestDefectsOfTheClusterAreFound(t *testing.T) {
	longtest.Require(t, "builds this test binary again for each defect")
	for name, tc := range map[string]struct {
		edit overlay.Edit
		want string
	}{
		"a follower answers queries itself": {want: `query \d+ read the state after round \d+; before it began`,
			edit: overlay.Edit{File: "node/internal/httpapi/queries.go",
				From: "if !rep.IsLeader() {\n\t\t\ts.forwardRequest(w, r, name, body)\n\t\t\treturn",
				To:   "if !rep.IsLeader() {\n\t\t\tconsistency = wire.ConsistencyStale\n\t\t\tbreak"}},
		"forwarding drops the session": {want: `got Acquire.* but its session has not run it`,
			edit: overlay.Edit{File: "node/internal/httpapi/forward.go", From: "wire.HeaderSession, wire.HeaderSequence, "}},
		"a handler changes a result": {want: `got Acquire.*Owner: "other".* but the log has {Owner: "owner"`,
			edit: overlay.Edit{File: "node/internal/httpapi/json_v2.go", From: "j.Result = reply.Text",
				To: `j.Result = slices.Concat(reply.Text)
					if len(j.Result) > 20 { copy(j.Result, "{\"Owner\":\"other") }`}},
		"a query gets another argument": {want: `Holder\("\d"\) disagrees with the model`,
			edit: overlay.Edit{File: "node/localapi.go", From: "result, err := r.machine.Query(q)",
				To: `q.Arg = []byte(strings.Replace(string(q.Arg), "1", "2", 1))` + "\nresult, err := r.machine.Query(q)"}},
	} {
		t.Run(name, func(t *testing.T) { mustMatch(t, runWithDefect(t, "TestBusyClients", tc.edit), tc.want) })
	}
}

// runWithDefect builds and runs another test of this package with an edited source, and returns its output.
func runWithDefect(t *testing.T, test string, edit overlay.Edit) error {
	files, err := overlay.Apply("..", []overlay.Edit{edit})
	if err != nil {
		t.Fatal(err)
	}
	path, err := overlay.Write(t.TempDir(), files)
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", path, "-run=^"+test+"$")
	out, _ := command.CombinedOutput()
	return errors.New(string(out))
}

// Requests wait in crashed processes, and must not outlive their run.
func TestServicesLeaveNoGoroutines(t *testing.T) {
	for name, test := range correctServices {
		t.Run(name, func(t *testing.T) {
			o := leaseOptions(t)
			o.Layer, o.Seeds, o.MaxRate, o.Freeze = NoRaft, 2, 10, true
			var bubbles []string
			Run(t, o, func(c *Client) {
				bubbles = append(bubbles, testbinary.Bubble())
				test(c)
			})

			for _, bubble := range bubbles {
				testbinary.AllStacks(bubble, func(trace string) bool {
					t.Errorf("a goroutine is left:\n%s", trace)
					return false
				})
			}
		})
	}
}

// Virtual time stops while a goroutine waits for a mutex. That is a limit of the test, and no failure of the service.
func TestMutexAcrossARequestIsUndecided(t *testing.T) {
	longtest.Require(t, "waits for a stall in real time")
	text := mustFail(t, counter(NoRaft), func(c *Client) {
		var mu sync.Mutex
		for _, name := range []string{"a", "b"} {
			c.Go(name, func(c *Client) {
				mu.Lock()
				defer mu.Unlock()
				_ = incrementOverHTTP(c, time.Second)
			})
		}
		time.Sleep(time.Second)
	}, "^undecided: .* waits for a mutex whose holder sleeps or is in a call")
	if strings.Contains(text, "saved:") {
		t.Error("the case was saved")
	}
}

// The worker's next update comes at once, and in the same session.
func TestLateUpdateOfABusyCallerRuns(t *testing.T) {
	o := leaseOptions(t)
	o.Layer, o.Without = NoRaft, []string{"refuse", "lose-replies", "cut-after", "crash-after", "cut-crash"}
	mustFail(t, o, func(c *Client) {
		q := connect(c)
		for i := 0; c.Loop(); i++ {
			lock := fmt.Sprint(i)
			ctx, cancel := context.WithTimeout(c.Context(), 100*time.Millisecond)
			_, err := q.Acquire(ctx, lock, "me")
			cancel()
			if before, _ := q.Holder(c.Context(), lock); err == nil || before != "" {
				continue
			}

			_, _ = q.Acquire(c.Context(), "other", "me")
			if after, _ := q.Holder(c.Context(), lock); after != "" {
				c.Error("a call has run after a query had found no trace of it")
			}
		}
	}, "no trace of it", "OUTAGE late", "no answer; it ran at")
}

func TestSeedOfAServiceRunsOnce(t *testing.T) {
	o := counter(NoRaft)
	runs := map[uint64]int{}
	Run(t, o, func(c *Client) {
		runs[c.run.testCase.Seed]++
		c.Go("worker", func(c *Client) { c.Call("increment") })
		for c.Loop() {
		}
	})

	for seed, n := range runs {
		if n != 1 {
			t.Errorf("seed %d has run %d times", seed, n)
		}
	}
}
