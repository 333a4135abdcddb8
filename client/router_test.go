package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// cluster is a RoundTripper for the hosts a, b and c, whose nodes have the IDs A, B and C. Its time is virtual.
type cluster struct {
	mu     sync.Mutex
	leader string            // an ID, or "" during an election
	faults map[string]string // by host: frozen, down, denying, or full of watches
	delay  time.Duration     // of each call
	calls  string            // the host of each attempt
	probes string            // the host of each probe
}

// probedCluster is a cluster that gets probes.
type probedCluster struct{ *cluster }

func (probedCluster) AcceptsLockstepProbes() {}

func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	host, isProbe := r.URL.Host, r.Method == http.MethodGet
	leader, fault, delay := c.leader, c.faults[host], c.delay
	if isProbe {
		c.probes += host
		delay = time.Millisecond
	} else {
		c.calls += host
	}
	c.mu.Unlock()

	// No answer ever changes.
	answer := responses["ok"]
	if wait, err := time.ParseDuration(r.URL.Query().Get("wait")); err == nil {
		answer.body = `{"outcome":"ok","result":1,"token":"t","status":"replied"}`
		if r.URL.Query().Has("seen") && fault != "full" {
			answer.body, delay = `{"outcome":"unchanged","token":"t"}`, delay+wait
		}
	}

	switch fault {
	case "down":
		return nil, errors.New("connection refused")
	case "frozen":
		delay = time.Hour
	}
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(delay):
	}

	w := httptest.NewRecorder()
	w.Header().Set("Lockstep-Node", strings.ToUpper(host))
	w.Header().Set("Lockstep-Leader", leader)
	if fault == "full" {
		w.Header().Set("Lockstep-Watch-Limit", "9")
		answer.code, answer.body = http.StatusTooManyRequests, `{"outcome":"refused","error":"too many watches"}`
	} else if fault == "denying" && !isProbe {
		answer = responses["foreign"]
	} else if leader == "" {
		answer = responses["no-leader"]
	}
	w.WriteHeader(answer.code)
	fmt.Fprint(w, answer.body)
	return w.Result(), nil
}

// scenario is a cluster and its client.
type scenario struct {
	*cluster
	t      *testing.T
	client *Client
}

// runScenario runs f with a cluster that A leads, and a client of the given hosts.
func runScenario(t *testing.T, hosts string, isProbed bool, f func(scenario)) {
	synctest.Test(t, func(t *testing.T) {
		s := scenario{cluster: &cluster{leader: "A", faults: map[string]string{}, delay: time.Millisecond}, t: t}
		config := Config{HTTPClient: &http.Client{Transport: s.cluster}}
		if isProbed {
			config.HTTPClient.Transport = probedCluster{s.cluster}
		}
		for _, host := range hosts {
			config.URLs = append(config.URLs, "http://"+string(host))
		}
		s.client = newClient(t, config)
		f(s)

		// An idle client falls silent.
		time.Sleep(5 * time.Second)
		s.take()
		time.Sleep(time.Minute)
		if _, probes := s.take(); probes != "" {
			t.Errorf("an idle client has probed %s", probes)
		}
	})
}

func (s scenario) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// take returns and forgets the hosts of the attempts and probes so far.
func (s scenario) take() (calls, probes string) {
	s.set(func() {
		calls, probes = s.calls, s.probes
		s.calls, s.probes = "", ""
	})
	return calls, probes
}

func (s scenario) call(timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	return s.client.Query(ctx, "M", []any{})
}

// expect makes n calls, 100 ms apart, that must succeed in 3 s each. It checks the hosts of all attempts since the last
// check.
func (s scenario) expect(n int, want string) (probes string) {
	s.t.Helper()
	for range n {
		if err := s.call(3 * time.Second); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	calls, probes := s.take()
	if calls != want {
		s.t.Errorf("the attempts went to %s, want %s", calls, want)
	}
	return probes
}

func TestCallsGoToTheLeader(t *testing.T) {
	runScenario(t, "bca", true, func(s scenario) {
		s.expect(4, "baaa")
		s.set(func() { s.leader = "C" })
		time.Sleep(seekPause)
		s.expect(3, "acc")
	})

	// Without probes, calls do the asking.
	runScenario(t, "bca", false, func(s scenario) {
		if probes := s.expect(5, "bcaaa"); probes != "" {
			t.Errorf("the user's RoundTripper got probes for %s", probes)
		}
	})
}

func TestLeaderThatIsNotConfigured(t *testing.T) {
	runScenario(t, "bc", true, func(s scenario) {
		if probes := s.expect(50, strings.Repeat("b", 50)); len(probes) > 2 {
			t.Errorf("the probes went to %s", probes)
		}
	})
}

// The leader serves the other replicas, but not this client.
func TestNoReturnToAFailedLeader(t *testing.T) {
	for _, fault := range []string{"frozen", "down", "denying"} {
		runScenario(t, "abc", true, func(s scenario) {
			s.expect(1, "a")
			s.set(func() { s.faults["a"] = fault })
			s.expect(50, "a"+strings.Repeat("b", 50))

			s.set(func() { s.faults["a"] = "" })
			time.Sleep(avoidTime)
			s.expect(3, "baa")
		})
	}
}

// The search for the leader must not cost a call its deadline.
func TestFrozenFollowerIsOnlyAsked(t *testing.T) {
	runScenario(t, "bca", true, func(s scenario) {
		s.set(func() { s.faults["c"] = "frozen" })
		s.expect(4, "bbaa")
	})
	runScenario(t, "bca", false, func(s scenario) {
		s.set(func() { s.faults["c"] = "frozen" })
		s.expect(4, "bcbaa")
	})
}

func TestFailoverDuringAnElection(t *testing.T) {
	for election := time.Duration(0); election < 25*time.Second; election += 230 * time.Millisecond {
		runScenario(t, "abc", true, func(s scenario) {
			s.expect(1, "a")
			s.set(func() {
				s.faults["a"] = "frozen"
				s.leader = ""
			})
			time.AfterFunc(election, func() { s.set(func() { s.leader = "C" }) })

			if err := s.call(election + 3*time.Second); err != nil {
				t.Errorf("after an election of %v: %v", election, err)
			}
		})
	}
}

func TestSlowCallsShareTheirProbes(t *testing.T) {
	runScenario(t, "abc", true, func(s scenario) {
		s.set(func() { s.delay = 8 * time.Second })
		var done sync.WaitGroup
		for range 100 {
			done.Go(func() { checkOutcome(t, s.call(time.Minute), nil) })
		}
		done.Wait()

		if calls, probes := s.take(); calls != strings.Repeat("a", 100) || len(probes) < 10 || len(probes) > 16 {
			t.Errorf("the attempts went to %s, and the probes to %s", calls, probes)
		}
	})
}

// Without probes, this holds only for less than 2 s of silence.
func TestCallerWhoGivesUpMovesNoOther(t *testing.T) {
	for _, isProbed := range []bool{true, false} {
		runScenario(t, "abc", isProbed, func(s scenario) {
			s.set(func() { s.delay = 1500 * time.Millisecond })
			checkOutcome(t, s.call(time.Second), ErrRefused)
			s.expect(2, "aaa")
		})
	}
}

// No attempt lasts long enough to time out.
func TestImpatientCallersLeaveAFrozenReplica(t *testing.T) {
	for _, isProbed := range []bool{true, false} {
		runScenario(t, "abc", isProbed, func(s scenario) {
			s.set(func() { s.faults["a"] = "frozen" })
			for range 7 {
				_ = s.call(300 * time.Millisecond)
			}
			s.take()
			s.expect(1, "b")
		})
	}
}

func TestSilentReplicaGetsItsTurnOnceItAnswers(t *testing.T) {
	runScenario(t, "ab", true, func(s scenario) {
		s.set(func() { s.faults["a"] = "frozen" })
		s.expect(1, "ab")
		s.set(func() { s.faults = map[string]string{"b": "frozen"} })
		checkOutcome(t, s.call(5*time.Second), nil)
	})
}

func TestAllReplicasDown(t *testing.T) {
	for _, fault := range []string{"frozen", "down"} {
		runScenario(t, "abc", true, func(s scenario) {
			s.set(func() { s.faults = map[string]string{"a": fault, "b": fault, "c": fault} })
			checkOutcome(t, s.call(30*time.Second), ErrRefused)
			if calls, probes := s.take(); len(calls)+len(probes) > 100 {
				t.Errorf("%s: %d attempts and %d probes in 30 s", fault, len(calls), len(probes))
			}

			s.set(func() { s.faults["b"] = "" })
			checkOutcome(t, s.call(8*time.Second), nil)
		})
	}
}

// Without probes, callers that give up are the only sign of silence. The time between their calls is none.
func TestOnlyWaitingCountsAsSilence(t *testing.T) {
	for timeout, want := range map[time.Duration]string{10 * time.Millisecond: "aaaa", 900 * time.Millisecond: "aaab"} {
		runScenario(t, "abc", false, func(s scenario) {
			s.set(func() { s.delay = time.Second })
			for range 3 {
				checkOutcome(t, s.call(timeout), ErrRefused)
				time.Sleep(time.Hour)
			}
			s.expect(1, want)
		})
	}
}

// A retry may find the result lost. So an update that is slow, but well within its deadline, is not cut short.
func TestTrialUpdateGetsItsTime(t *testing.T) {
	runScenario(t, "ba", false, func(s scenario) {
		s.set(func() { s.delay = 3 * time.Second })
		s.client.release(&session{id: 1})
		for range 3 {
			ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
			checkOutcome(t, s.client.Update(ctx, "M", []any{}), nil)
			cancel()
		}
		s.expect(0, "baa")
	})
}

// One URL is wrong, and the other is silent for a while.
func TestOneDenierIsNotAll(t *testing.T) {
	for _, isProbed := range []bool{true, false} {
		runScenario(t, "ab", isProbed, func(s scenario) {
			s.set(func() { s.faults = map[string]string{"a": "frozen", "b": "denying"} })
			time.AfterFunc(3*time.Second, func() { s.set(func() { s.faults["a"] = "" }) })
			checkOutcome(t, s.call(time.Minute), nil)
		})
	}
}

func TestSlowLeaderGetsItsCallsBackWithoutProbes(t *testing.T) {
	runScenario(t, "abc", false, func(s scenario) {
		s.expect(1, "a")
		s.set(func() { s.delay = time.Minute })
		checkOutcome(t, s.call(5*time.Second), ErrRefused)
		s.set(func() { s.delay = time.Millisecond })
		s.expect(3, "abaa")
	})
}

func TestElectionDoesNotLeadBackToAFrozenReplicaWithoutProbes(t *testing.T) {
	runScenario(t, "abc", false, func(s scenario) {
		s.set(func() {
			s.faults["a"] = "frozen"
			s.leader = ""
		})
		time.AfterFunc(5200*time.Millisecond, func() { s.set(func() { s.leader = "C" }) })
		checkOutcome(t, s.call(5*time.Second), ErrRefused)
		checkOutcome(t, s.call(5*time.Second), nil)
	})
}

func TestLostTrialIsSentAgain(t *testing.T) {
	for name, lose := range map[string]func(scenario){
		"two responses before the next call": func(s scenario) {
			var done sync.WaitGroup
			for range 2 {
				done.Go(func() { checkOutcome(s.t, s.call(time.Second), nil) })
			}
			done.Wait()
		},
		"its caller has given up": func(s scenario) {
			s.expect(1, "b")
			checkOutcome(s.t, s.call(0), ErrRefused)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runScenario(t, "bac", false, func(s scenario) {
				lose(s)
				for range 4 {
					time.Sleep(seekPause)
					checkOutcome(s.t, s.call(time.Second), nil)
				}
				s.take()
				s.expect(1, "a")
			})
		})
	}
}

func TestSlowReplicaIsPreferredToADeadOneWithoutProbes(t *testing.T) {
	runScenario(t, "ab", false, func(s scenario) {
		s.set(func() {
			s.faults["b"] = "down"
			s.delay = time.Minute
		})
		checkOutcome(t, s.call(3*time.Second), ErrRefused)
		s.set(func() { s.delay = time.Millisecond })
		s.expect(1, "aba")
	})
}

// Its callers cancel without a deadline, before a trial times out.
func TestFrozenFollowerIsNotTriedForEver(t *testing.T) {
	runScenario(t, "bca", false, func(s scenario) {
		s.set(func() { s.faults["c"] = "frozen" })
		for range 12 {
			ctx, cancel := context.WithCancel(s.t.Context())
			time.AfterFunc(500*time.Millisecond, cancel)
			_ = s.client.Query(ctx, "M", []any{})
			time.Sleep(seekPause)
		}
		s.take()
		s.expect(2, "aa")
	})
}

// Without probes, a replica that was silent is tried once all others have failed the call.
func TestSilentReplicaIsTheLastResort(t *testing.T) {
	t.Run("two others are down", func(t *testing.T) {
		runScenario(t, "abc", false, func(s scenario) {
			s.set(func() { s.delay, s.faults["b"], s.faults["c"] = time.Minute, "down", "down" })
			checkOutcome(t, s.call(3*time.Second), ErrRefused)
			s.set(func() { s.delay = time.Millisecond })
			s.expect(1, "abca")
		})
	})
	t.Run("another may have recovered", func(t *testing.T) {
		runScenario(t, "abc", false, func(s scenario) {
			s.set(func() { s.faults["a"], s.faults["b"], s.faults["c"] = "frozen", "down", "down" })
			checkOutcome(t, s.call(3*time.Second), ErrRefused)
			checkOutcome(t, s.call(time.Millisecond), ErrRefused)
			s.set(func() { s.faults["b"], s.leader = "", "B" })
			s.take()
			s.expect(1, "cb")
		})
	})
	t.Run("but never with probes", func(t *testing.T) {
		runScenario(t, "ab", true, func(s scenario) {
			s.set(func() { s.faults["a"], s.faults["b"] = "frozen", "down" })
			checkOutcome(t, s.call(5*time.Second), ErrRefused)
			if calls, _ := s.take(); strings.Count(calls, "a") != 1 {
				t.Errorf("the attempts went to %s", calls)
			}
		})
	})
	t.Run("another has recovered, and awaits an election", func(t *testing.T) {
		runScenario(t, "ab", false, func(s scenario) {
			s.set(func() { s.faults["a"], s.faults["b"] = "frozen", "down" })
			checkOutcome(t, s.call(3*time.Second), ErrRefused)
			checkOutcome(t, s.call(time.Millisecond), ErrRefused)
			s.set(func() { s.faults["b"], s.leader = "", "" })
			time.AfterFunc(300*time.Millisecond, func() { s.set(func() { s.leader = "B" }) })
			if err := s.call(5 * time.Second); err != nil {
				t.Error(err)
			}
		})
	})
}

// The leader is silent before its first response, and the caller of its first trial has given up.
func TestSilentLeaderIsFoundAgainWithoutProbes(t *testing.T) {
	runScenario(t, "ab", false, func(s scenario) {
		s.set(func() { s.delay = time.Minute })
		_ = s.call(3 * time.Second)
		s.set(func() { s.delay = time.Millisecond })
		_ = s.call(time.Second)
		_ = s.call(0)

		time.Sleep(trialPause)
		s.take()
		s.expect(3, "baa")
	})
}

func TestFrozenLeaderIsNotTriedForEver(t *testing.T) {
	runScenario(t, "ab", false, func(s scenario) {
		s.expect(1, "a")
		s.set(func() { s.faults["a"] = "frozen" })
		for i := range 30 {
			if i == 20 {
				s.take()
			}
			ctx, cancel := context.WithCancel(s.t.Context())
			time.AfterFunc(500*time.Millisecond, cancel)
			_ = s.client.Query(ctx, "M", []any{})
			time.Sleep(seekPause)
		}
		if got, _ := s.take(); got != "bbbbbbbbbb" {
			t.Errorf("the last calls went to %s", got)
		}
	})
}
