package watch

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

func (l *leader) expect(c *client, want ...string) {
	l.t.Helper()
	if got, _ := c.state(); !slices.Equal(got, want) {
		l.t.Errorf("got the answers %q, want %q", got, want)
	}
}

func TestEqualWatchesShareTheirRuns(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.put("a", record{value: "1"})
		first, second := l.watch("a"), l.watch("a")
		l.put("a", record{value: "2"})
		l.expect(first, "1", "2")
		l.expect(second, "1", "2")
		if runs := l.takeRuns()["a"]; runs != 2 || l.loudRuns != 1 {
			t.Errorf("%d runs, of which %d may print; want 2 and 1", runs, l.loudRuns)
		}

		// An equal answer is none.
		l.put("a", record{value: "2"})
		l.expect(first, "1", "2")
	})
}

func TestAnUnchangedCanisterCostsNoRun(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.watch("a")
		l.takeRuns()
		for range 60 {
			l.round(nil)
			time.Sleep(time.Second)
		}

		// A new watch gets the cached answer, with the newest round.
		a, err := l.poll("a", "", usualWait)
		if runs := l.takeRuns()["a"]; err != nil || runs != 0 || a.Round != l.head.Round || a.Index != l.head.Index {
			t.Errorf("%v; %d runs; round %d of %d", err, runs, a.Round, l.head.Round)
		}
	})
}

func TestTimeCausesARoundOnlyIfItChangesTheAnswer(t *testing.T) {
	withLeader(t, func(l *leader) {
		until := time.Now().Add(time.Minute)
		l.put("lease", record{value: "ann", until: until})
		c, before := l.watch("lease"), l.Head("").Round
		time.Sleep(time.Hour)

		l.expect(c, "ann", "")
		_, seenAt := c.state()
		if late, rounds := seenAt.Sub(until), l.Head("").Round-before; late > MaxAge+2*tick || rounds != 1 {
			t.Errorf("the expiry was seen %v late, with %d rounds", late, rounds)
		}
	})
}

func TestAForecastNeverReachesAClient(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.put("lease", record{value: "ann", until: time.Now().Add(time.Second)})
		old := l.watch("lease")
		l.locked(func() { l.stalled = true })
		time.Sleep(2 * time.Second)

		// Nor does the expired lease, for a new watch.
		fresh := l.watch("lease")
		time.Sleep(10 * time.Second)
		l.expect(old, "ann")
		l.expect(fresh)

		l.locked(func() { l.stalled = false })
		time.Sleep(time.Second)
		l.expect(old, "ann", "")
		l.expect(fresh, "")
	})
}

func TestAShortPollIsAQuery(t *testing.T) {
	withLeader(t, func(l *leader) {
		// The lane is deep in debt after the first change.
		l.put("a", record{value: "1", fuel: 4e10})
		c := l.watch("a")
		l.put("a", record{value: "2", fuel: 4e10})
		seen, _ := l.poll("a", "", usualWait)
		time.Sleep(time.Millisecond)
		l.put("b", record{})
		time.Sleep(time.Millisecond)
		l.put("a", record{value: "3", fuel: 4e10})
		l.expect(c, "1", "2")

		if a, err := l.poll("a", seen.Token, time.Nanosecond); err != nil || string(a.Reply) != "3" {
			t.Errorf("got %q, %v", a.Reply, err)
		}
	})
}

func TestASettledPollAwaitsADueRun(t *testing.T) {
	withLeader(t, func(l *leader) {
		settle := make(chan struct{})
		close(settle)
		poll := func(seen string) Answer {
			query := fsm.Query{Canister: "app", Arg: []byte("a")}
			a, err := l.hub.Await(l.t.Context(), Poll{Query: query, Seen: seen, Wait: time.Hour, Settle: settle})
			if err != nil {
				l.t.Fatal(err)
			}
			return a
		}

		// The lane is in debt after the first change.
		var a Answer
		for _, value := range []string{"1", "2", "3"} {
			l.put("a", record{value: value, fuel: 4e9})
			if a = poll(a.Token); string(a.Reply) != value {
				t.Errorf("got %q, want %q", a.Reply, value)
			}
		}

		// An unchanged answer does not take the poll's wait, whether its query has to run or not.
		for _, change := range []func(){func() { l.round(nil) }, func() { l.put("b", record{}) }} {
			change()
			began := time.Now() // in virtual time
			if got := poll(a.Token); got.Token != a.Token || time.Since(began) > time.Minute {
				t.Errorf("got %q after %v", got.Reply, time.Since(began))
			}
		}
	})
}

// A poll that found no entry would run its query outside the lanes' share.
func TestTheEntryOfASettledPollAwaitsItsSuccessor(t *testing.T) {
	withLeader(t, func(l *leader) {
		settle := make(chan struct{})
		close(settle)
		p := Poll{Query: fsm.Query{Canister: "app", Arg: []byte("a")}, Wait: 8 * time.Second, Settle: settle}
		l.put("a", record{value: "1"})
		for range 3 {
			a, err := l.hub.Await(l.t.Context(), p)
			if err != nil {
				t.Fatal(err)
			}
			p.Seen = a.Token
			time.Sleep(p.Wait)
		}

		// Without a poll, a change causes no run either.
		l.put("a", record{value: "2"})
		time.Sleep(p.Wait)
		if runs := l.takeRuns()["a"]; runs != 1 {
			t.Errorf("the query has run %d times", runs)
		}
	})
}

// Without the error, the client would take its old answer for a present one.
func TestASettledPollSaysThatItIsBehind(t *testing.T) {
	withLeader(t, func(l *leader) {
		p := Poll{Query: fsm.Query{Canister: "app", Arg: []byte("a")}, Wait: shortWait, Settle: make(chan struct{})}
		for i := range 10 {
			l.put("a", record{value: fmt.Sprint(i), fuel: 4e9})
			a, err := l.hub.Await(l.t.Context(), p)
			if errors.Is(err, ErrBehind) {
				return
			}
			if err != nil || string(a.Reply) != fmt.Sprint(i) {
				t.Fatalf("got %q, want %d: %v", a.Reply, i, err)
			}
			p.Seen = a.Token
		}
		t.Error("the lane never fell behind")
	})
}

func TestLanesKeepToTheirShare(t *testing.T) {
	withLeader(t, func(l *leader) {
		const cheap, costly = cheapFuel, 100 * cheapFuel
		var last *client
		for i := range 200 {
			l.put(fmt.Sprint("cheap", i), record{fuel: cheap})
			l.put(fmt.Sprint("costly", i), record{fuel: costly})
			last = l.watch(fmt.Sprint("cheap", i))
			l.watch(fmt.Sprint("costly", i))
		}
		l.takeRuns()

		const length = 20 * time.Second
		for range length / (2 * time.Millisecond) {
			l.put("other", record{})
			time.Sleep(2 * time.Millisecond)
		}
		work := map[uint64]time.Duration{}
		for arg, runs := range l.takeRuns() {
			work[l.records[arg].fuel] += time.Duration(runs) * CostOf(0, l.records[arg].fuel)
		}
		for _, fuel := range []uint64{cheap, costly} {
			if share := length / laneShare; work[fuel] > share+2*laneBurst || work[fuel] < share*9/10 {
				t.Errorf("queries of %d fuel have taken %v of %v", fuel, work[fuel], length)
			}
		}

		// A pass over the costly ones takes 20 s.
		l.put("cheap199", record{value: "new", fuel: cheap})
		time.Sleep(time.Second)
		l.expect(last, "", "new")
	})
}

func TestAQueryThatTurnsCostlyDelaysNoCheapOne(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.put("lock", record{value: "a", fuel: 1000})
		l.put("list", record{value: "empty", fuel: 1000})
		lock, list := l.watch("lock"), l.watch("list")
		time.Sleep(2 * time.Second)

		l.put("list", record{value: "full", fuel: 5000 * cheapFuel})
		time.Sleep(10 * time.Millisecond)
		l.put("lock", record{value: "b", fuel: 1000})
		l.expect(lock, "a", "b")
		l.expect(list, "empty", "full")
	})
}

func TestAHintGoesFirst(t *testing.T) {
	withLeader(t, func(l *leader) {
		var clients []*client
		for i := range 1000 {
			arg := fmt.Sprintf(`["key%d",true]`, i)
			l.put(arg, record{fuel: cheapFuel})
			clients = append(clients, l.watch(arg))
		}
		for range 2000 {
			l.put("other", record{})
			time.Sleep(time.Millisecond)
		}

		// A pass takes a second, so it cannot reach both that soon.
		for _, i := range []int{200, 700} {
			l.put(fmt.Sprintf(`["key%d",true]`, i), record{value: "new", fuel: cheapFuel})
			l.hub.Hint("app", fmt.Appendf(nil, `[{"Key":"key%d","On":true}]`, i))
		}
		time.Sleep(3 * laneSlice * laneShare)
		l.expect(clients[200], "", "new")
		l.expect(clients[700], "", "new")
	})
}

func TestHastyPollsArePaced(t *testing.T) {
	for _, watchers := range []int{1, 100, 3000} {
		withLeader(t, func(l *leader) {
			var clients []*client
			for range watchers {
				clients = append(clients, l.watch("a"))
			}
			const seconds = 10
			for i := range seconds * 1000 {
				l.put("a", record{value: strconv.Itoa(i)})
				time.Sleep(time.Millisecond)
			}

			// A quiet watch is not held for longer because of the others.
			quiet := l.watch("b")
			l.put("b", record{value: "new"})
			for i := range hastyTime / time.Millisecond {
				l.put("a", record{value: fmt.Sprint("more", i)})
				time.Sleep(time.Millisecond)
			}
			l.expect(quiet, "", "new")

			// Nor is one whose answer has changed during a failover.
			began := time.Now()
			if _, err := l.poll("c", "an older token", usualWait); err != nil || time.Since(began) > hastyTime {
				t.Errorf("%d watchers: %v after %v", watchers, err, time.Since(began))
			}

			l.put("a", record{value: "last"})
			time.Sleep(max(hastyTime, time.Duration(watchers)*hastyTimePerPoll) + answerGap)

			total := 0
			for _, c := range clients {
				answers, _ := c.state()
				if total += len(answers) - 2; answers[len(answers)-1] != "last" {
					t.Fatalf("%d watchers: one has not seen the last change", watchers)
				}
			}

			// Each watcher may get two answers beyond the steady rate: the first change counts as a quiet one, and the
			// polls of one instant share a turn. The answer has changed for one more second during the quiet watch.
			const steadyRate = int(time.Second/answerGap + time.Second/hastyTimePerPoll)
			if total < 450*(seconds+1) || total > steadyRate*(seconds+1)+2*watchers {
				t.Errorf("%d watchers: %d answers", watchers, total)
			}
		})
	}
}

// A client that follows a cursor begins a new watch after each answer.
func TestFirstPollsArePaced(t *testing.T) {
	for _, tc := range []struct {
		name             string
		clients, maxRate int
		timeout, longest time.Duration
	}{
		{name: "at the usual rate", clients: 300, maxRate: 1100, timeout: time.Minute, longest: 500 * time.Millisecond},
		{name: "before a probe", clients: 1000, maxRate: 3500, timeout: time.Minute, longest: 500 * time.Millisecond},
		{name: "within the request's time", clients: 300, maxRate: 4000, timeout: 100 * time.Millisecond,
			longest: 100 * time.Millisecond},
	} {
		withLeader(t, func(l *leader) {
			const seconds = 5
			var answers, late atomic.Int64
			var clients sync.WaitGroup
			for i := range tc.clients {
				clients.Go(func() {
					for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); answers.Add(1) {
						time.Sleep(time.Millisecond + time.Duration(i))
						began := time.Now()

						// A generated client's first poll has such a short wait.
						_, err := l.hub.Await(l.t.Context(), Poll{Query: fsm.Query{Canister: "app", Arg: []byte("a")},
							Wait: time.Millisecond, Deadline: began.Add(tc.timeout)})
						if err != nil || time.Since(began) > tc.longest {
							late.Add(1)
						}
					}
				})
			}

			clients.Wait()
			if rate := int(answers.Load() / seconds); rate > tc.maxRate || late.Load() > 0 {
				t.Errorf("%s: %d answers a second, %d late or failed", tc.name, rate, late.Load())
			}
		})
	}
}

func TestAnExpiryTakesOnePass(t *testing.T) {
	withLeader(t, func(l *leader) {
		// A pass with forecasts takes a second.
		for i := range 1000 {
			l.put(strconv.Itoa(i), record{until: time.Now().Add(time.Hour), fuel: cheapFuel})
			l.watch(strconv.Itoa(i))
		}
		l.put("lease", record{value: "ann", until: time.Now().Add(time.Second)})
		time.Sleep(5 * time.Second)

		c := l.watch("lease")
		time.Sleep(3 * laneSlice * laneShare)
		l.expect(c, "")
	})
}

func TestPollsEndInBatches(t *testing.T) {
	s, began := endSchedule{}, time.Unix(1e9, 123)
	var ends []time.Time
	for range 5000 {
		ends = append(ends, s.add(began, usualWait))
	}

	for end, n := range s {
		if took := time.Unix(0, end).Sub(began); took > usualWait || took < usualWait/2 || n > 5000/7 {
			t.Errorf("%d polls end after %v", n, took)
		}
	}
	if !ends[0].Equal(ends[endsPerStep-1]) || s.add(began, time.Second) != began.Add(time.Second) {
		t.Error("the first polls do not end together, or a short one does not end on time")
	}
}

func TestAnIdleEntryKeepsNoLargeResult(t *testing.T) {
	withLeader(t, func(l *leader) {
		large := strings.Repeat("x", keptBytes+1)
		l.put("a", record{value: large})
		l.expect(l.watch("a"), large)
		for _, e := range l.hub.table.Load().entries {
			if len(e.answer.Reply) > 0 {
				t.Error("the entry has its result")
			}
		}

		l.expect(l.watch("a"), large)
		if a, err := l.poll("a", "an older token", usualWait); err != nil || string(a.Reply) != large {
			t.Errorf("got %d bytes, %v", len(a.Reply), err)
		}
	})
}

func TestEndedWatchesLeaveNothing(t *testing.T) {
	withLeader(t, func(l *leader) {
		l.watch("stays")
		for i := range 1000 {
			a, _ := l.poll(fmt.Sprint("a word", i), "", usualWait)
			_, _ = l.poll(fmt.Sprint("a word", i), a.Token, time.Millisecond)
		}
		time.Sleep(linger + 2*slowTick)

		l.hub.mu.Lock()
		table := l.hub.table.Load()
		sizes := []int{len(table.entries), len(table.cheap.entries), len(table.words), len(table.ends), table.polls}
		l.hub.mu.Unlock()
		if !slices.Equal(sizes, []int{1, 1, 1, 1, 1}) {
			t.Errorf("got the sizes %v", sizes)
		}
	})

	withLeader(t, func(l *leader) {
		_, _ = l.poll("a", "", usualWait)
		if time.Sleep(linger + 2*slowTick); l.hub.table.Load() != nil {
			t.Error("the table has outlived its last entry")
		}
	})
}

func TestPollsFail(t *testing.T) {
	errHost := errors.New("the host has failed")
	for want, cause := range map[error]func(*leader){
		errDeposed: func(l *leader) { l.locked(func() { l.deposed = true }) },
		errClosed:  func(l *leader) { l.hub.Close() },
		errHost:    func(l *leader) { l.round(func() { l.broken = errHost }) },
	} {
		withLeader(t, func(l *leader) {
			c := l.watch("a")
			cause(l)
			if time.Sleep(slowTick); !c.failedWith(want) {
				t.Errorf("got %v, want %v", c.err, want)
			}

			l.locked(func() { l.deposed, l.broken = false, nil })
			if _, err := l.poll("a", "", usualWait); (err == nil) == (want == errClosed) {
				t.Errorf("after %q, a new poll gets %v", want, err)
			}
		})
	}
}

// Each client also checks that no answer is older than its poll.
func TestEveryWatchGetsTheLastAnswer(t *testing.T) {
	for seed := range uint64(30) {
		withLeader(t, func(l *leader) {
			random := rand.New(rand.NewPCG(seed, 0))
			clients := map[*client]string{}
			for step := range 300 {
				arg := strconv.Itoa(random.IntN(5))
				r := record{value: strings.Repeat(strconv.Itoa(step%3), 1+random.IntN(2)*keptBytes),
					fuel: uint64(random.IntN(3)) * cheapFuel}
				switch random.IntN(6) {
				case 0:
					clients[l.watch(arg)] = arg
				case 1:
					l.round(nil)
				case 2:
					r.until = time.Now().Add(time.Duration(random.IntN(2000)) * time.Millisecond)
					fallthrough
				default:
					l.put(arg, r)
				}
				time.Sleep(time.Duration(random.IntN(3)*random.IntN(200)) * time.Millisecond)
			}

			// That is less than the wait of a poll, whose renewal could hide a lost wake-up.
			time.Sleep(3 * time.Second)
			for c, arg := range clients {
				want := l.records[arg]
				if !want.until.IsZero() {
					want.value = ""
				}
				if answers, _ := c.state(); answers[len(answers)-1] != want.value {
					t.Errorf("seed %d: a watch of %s has %.5q, want %.5q", seed, arg, answers[len(answers)-1], want.value)
				}
			}
		})
	}
}
