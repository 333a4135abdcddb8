package watch

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// record is the answer of a query. It becomes "" at until, unless that is zero: the query then reads the clock.
type record struct {
	value string
	until time.Time
	fuel  uint64
	// isRandom appends the query's entropy and the round to the value.
	isRandom bool
}

// leader is a Source whose canister "app" has a record for each argument.
type leader struct {
	t   *testing.T
	hub *Hub

	mu       sync.Mutex
	records  map[string]record
	head     fsm.Head
	advanced chan struct{}
	deposed  bool
	// stalled ignores Advance, and broken is the error of all queries.
	stalled bool
	broken  error
	// runs counts the queries by argument, without forecasts. loudRuns counts those that may print.
	runs     map[string]int
	loudRuns int
}

// withLeader runs f in virtual time. The bubble fails if the hub leaves a goroutine.
func withLeader(t *testing.T, f func(*leader)) {
	synctest.Test(t, func(t *testing.T) {
		l := &leader{t: t, records: map[string]record{}, advanced: make(chan struct{}), runs: map[string]int{}}
		l.hub = New(l)
		l.put("", record{})
		f(l)
		l.hub.Close()
		time.Sleep(time.Second)
	})
}

func (l *leader) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// round applies a round that leaves the canister as it is, unless change is not nil.
func (l *leader) round(change func()) {
	l.locked(func() {
		l.head.Index++
		l.head.Round++
		l.head.Time = time.Now().UnixNano()
		if change != nil {
			change()
			binary.BigEndian.PutUint64(l.head.Canister[:], l.head.Index)
		}
		announce(&l.advanced)
	})
}

func (l *leader) put(arg string, r record) { l.round(func() { l.records[arg] = r }) }

// takeRuns returns and forgets the counts of runs, once the hub is at rest.
func (l *leader) takeRuns() (runs map[string]int) {
	synctest.Wait()
	l.locked(func() {
		runs = maps.Clone(l.runs)
		clear(l.runs)
	})
	return runs
}

func (l *leader) Query(q fsm.Query) (r fsm.QueryResult, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if q.Forecast == 0 {
		l.runs[string(q.Arg)]++
	}
	if !q.Quiet {
		l.loudRuns++
	}

	found := l.records[string(q.Arg)]
	r = fsm.QueryResult{Index: l.head.Index, Time: l.head.Time, WantsRecentTime: !found.until.IsZero(),
		Status: fsm.StatusReplied, Round: l.head.Round, Fuel: found.fuel}
	if q.MaxFuel != 0 && found.fuel > q.MaxFuel {
		r.Status, r.Fuel = fsm.StatusOutOfFuel, q.MaxFuel
		return r, l.broken
	}
	if found.until.IsZero() || max(r.Time, q.Forecast) < found.until.UnixNano() {
		r.Reply = []byte(found.value)
	}
	if found.isRandom {
		r.Reply = fmt.Appendf(r.Reply, "%x %d", q.Entropy, r.Round)
		r.IsRandom, r.WantsRecentTime = true, true
	}
	return r, l.broken
}

func (l *leader) Head(string) (h fsm.Head) {
	l.locked(func() { h = l.head })
	return h
}

func (l *leader) WaitIndex(ctx context.Context, index uint64) error {
	for {
		l.mu.Lock()
		hasReached, advanced := l.head.Index >= index, l.advanced
		l.mu.Unlock()
		if hasReached {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (l *leader) RoundTime() time.Time { return time.Now() }

func (l *leader) Entropy() fsm.Entropy { return fsm.NewEntropy() }

func (l *leader) Advance() {
	l.locked(func() {
		if !l.stalled {
			time.AfterFunc(time.Millisecond, func() { l.round(nil) })
		}
	})
}

func (l *leader) IsLeader() (leads bool) {
	l.locked(func() { leads = !l.deposed })
	return leads
}

const usualWait = 8 * time.Second

func (l *leader) poll(arg, seen string, wait time.Duration) (Answer, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	return l.hub.Await(ctx, Poll{Query: fsm.Query{Canister: "app", Arg: []byte(arg)}, Seen: seen, Wait: wait})
}

// client is a watch that runs until its hub fails.
type client struct {
	mu      sync.Mutex
	answers []string
	lastAt  time.Time
	err     error
}

// watch starts a client, and returns once it can have its first answer.
func (l *leader) watch(arg string) *client {
	c := &client{}
	go func() {
		for seen := ""; ; {
			floor := l.Head("").Index
			a, err := l.poll(arg, seen, usualWait)

			c.mu.Lock()
			if c.err = err; err == nil && a.Token != seen {
				c.answers = append(c.answers, string(a.Reply))
				c.lastAt = time.Now()
			}
			c.mu.Unlock()
			if err != nil {
				return
			}
			if a.Token != seen && a.Index < floor {
				l.t.Errorf("%s: an answer of entry %d, to a poll that began after entry %d", arg, a.Index, floor)
			}
			seen = a.Token
		}
	}()
	time.Sleep(firstAnswerGap)
	synctest.Wait()
	return c
}

// state returns the answers so far, and the time of the last.
func (c *client) state() (answers []string, lastAt time.Time) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.answers, c.lastAt
}

func (c *client) failedWith(want error) bool {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Is(c.err, want)
}
