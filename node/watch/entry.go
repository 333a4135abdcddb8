package watch

import (
	"errors"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// keptBytes is the size above which an entry drops a result that all its polls have seen.
const keptBytes = 4 << 10

// errCostly ends a refresh that needs more fuel than its lane allows.
var errCostly = errors.New("the query is too costly for this lane")

// key is equal for polls that share their runs. Only the watch of a random answer has an owner (random.go).
type key struct{ canister, method, arg, owner string }

// entry is the cached answer of a query. The hub's lock guards it.
type entry struct {
	key
	knowledge
	// entropy is the same for all runs, so that a forecast differs from the answer only by its time. Each round still
	// has other random numbers.
	entropy fsm.Entropy
	// err is why a run has failed. The table has then forgotten the entry.
	err error

	lane                *lane
	isRunning, isUrgent bool
	// changed is closed and replaced when the token changes, and refreshed after each refresh. Both also announce err.
	changed, refreshed chan struct{}

	// changedAt and changedBefore are the times of the last two changes of the token, or zero.
	changedAt, changedBefore time.Time

	polls  int
	seenBy map[string]int // the polls, by Poll.Seen
	// wanted is the log index at the start of the newest poll.
	wanted uint64
	// expectedAt is when the next poll is expected. The entry lingers from then on.
	expectedAt time.Time
	// awaitsRenewal is set if the last poll has expired or settled. The next one then does not hurry the entry.
	awaitsRenewal bool
}

// knowledge is the outcome of a refresh.
type knowledge struct {
	// answer has no token before the first run. Without hasResult, it lacks the reply and the text.
	answer    Answer
	hasResult bool
	// hash is the canister's hash at answer.Index, or zero if that is not known.
	hash pagetrie.Hash

	// The other fields matter only if the query has read the clock. Their times are local.
	checkedAt time.Time // of the refresh
	holdsAt   time.Time // the latest at which the answer is known to hold
	checkAt   time.Time // when the next refresh is due
	// awaitsRound is set if a forecast has differed, and a round was asked for.
	awaitsRound bool
}

func newEntry(k key, entropy fsm.Entropy) *entry {
	return &entry{key: k, entropy: entropy, seenBy: map[string]int{},
		changed: make(chan struct{}), refreshed: make(chan struct{})}
}

// holdsFor reports whether a run on the state at head would give the same answer.
func (k *knowledge) holdsFor(head *fsm.Head) bool {
	return k.answer.Index >= head.Index || (k.hasSameCanister(head) && !k.answer.WantsRecentTime)
}

func (k *knowledge) hasSameCanister(head *fsm.Head) bool {
	return k.hash != pagetrie.Hash{} && k.hash == head.Canister
}

// isAwaited reports whether a poll has not seen the answer.
func (e *entry) isAwaited() bool { return e.seenBy[e.answer.Token] < e.polls }

// isDue reports whether a lane must refresh the entry. A first run is left to the polls.
func (e *entry) isDue(head *fsm.Head, now time.Time) bool {
	isOld := e.answer.Index < head.Index
	switch {
	case e.polls == 0 || e.isRunning || e.answer.Token == "" || e.err != nil:
		return false
	case isOld && (e.awaitsRound || !e.hasSameCanister(head)):
		return true
	case e.answer.WantsRecentTime && !now.Before(e.checkAt):
		return true
	}
	return (e.answer.Index < e.wanted || !e.hasResult) && e.isAwaited()
}

// trim drops a large result that no poll needs. Otherwise 10,000 idle watches could keep gigabytes.
func (e *entry) trim() {
	if len(e.answer.Reply)+len(e.answer.Text) > keptBytes && !e.isAwaited() {
		e.answer.Reply = nil
		e.answer.Text = ""
		e.hasResult = false
	}
}

// refresh brings an entry up to date, and returns the fuel that it has used. The caller holds the hub's lock, which
// refresh releases meanwhile. The entry must not be running. If maxFuel is not 0 and a run needs more, the entry stays
// as it is, and moves to the costly lane.
func (t *table) refresh(e *entry, isQuiet bool, maxFuel uint64) (fuel uint64) {
	r := refresher{source: t.hub.source, knowledge: e.knowledge, needsResult: e.isAwaited(),
		query: fsm.Query{Canister: e.canister, Method: e.method, Arg: []byte(e.arg), Quiet: isQuiet,
			Entropy: e.entropy, MaxFuel: maxFuel}}
	e.isRunning = true
	t.hub.mu.Unlock()
	err := r.run()
	t.hub.mu.Lock()
	e.isRunning = false

	announce(&e.refreshed)
	if errors.Is(err, errCostly) {
		t.costly.adopt(e)
		t.costly.wake()
		return r.fuel
	}
	if err != nil || r.answer.Token != e.answer.Token {
		announce(&e.changed)
	}
	if err != nil {
		e.err = err
		t.forget(e)
		return r.fuel
	}

	if r.answer.Token != e.answer.Token && e.answer.Token != "" {
		e.changedBefore, e.changedAt = e.changedAt, time.Now()
	}

	// An expiry must not wait for a second pass.
	if r.awaitsRound && (!e.awaitsRound || r.answer.Index != e.answer.Index) {
		t.awaitingRound = append(t.awaitingRound, e)
	}

	e.knowledge = r.knowledge
	e.trim()
	if e.answer.WantsRecentTime {
		t.noteClockReader()
	}
	if e.answer.Fuel > cheapFuel {
		t.costly.adopt(e)
	} else {
		t.cheap.adopt(e)
	}

	// The lane has skipped the entry while it was running.
	switch head := t.hub.source.Head(e.canister); {
	case !e.isDue(&head, time.Now()):
	case e.awaitsRound:
		e.lane.hurry(e)
	default:
		e.lane.wake()
	}
	return r.fuel
}

func announce(signal *chan struct{}) {
	close(*signal)
	*signal = make(chan struct{})
}

// refresher is one refresh. It works on a copy of its entry's knowledge.
type refresher struct {
	knowledge
	source      Source
	query       fsm.Query
	needsResult bool
	fuel        uint64
}

func (r *refresher) run() error {
	r.checkedAt = time.Now()
	head := r.source.Head(r.query.Canister)

	isMissing := r.answer.Token == "" || (r.needsResult && !r.hasResult)
	if isMissing || !r.holdsFor(&head) {
		if err := r.runQuery(&head); err != nil {
			return err
		}
	} else if a := &r.answer; a.Index < head.Index { // only other canisters have changed
		a.Round, a.Root = head.Round, head.Root
		a.Index, a.Time = head.Index, head.Time
	}

	r.awaitsRound = false
	if r.answer.WantsRecentTime {
		return r.checkTime()
	}
	return nil
}

func (r *refresher) runQuery(head *fsm.Head) error {
	result, err := r.ask(r.query)
	r.answer = AnswerOf(result)
	r.hasResult = true

	r.hash = pagetrie.Hash{}
	if result.Index == head.Index { // no round has come between
		r.hash = head.Canister
	}
	return err
}

// ask runs a query, and counts its fuel.
func (r *refresher) ask(q fsm.Query) (fsm.QueryResult, error) {
	result, err := r.source.Query(q)
	r.fuel += result.Fuel
	if q.MaxFuel != 0 && result.Status == fsm.StatusOutOfFuel {
		err = errCostly
	}
	return result, err
}

// checkTime finds out until when the answer holds, and asks for a round if it no longer does.
func (r *refresher) checkTime() error {
	now, present := time.Now(), r.source.RoundTime().UnixNano()
	age := max(0, time.Duration(present-r.answer.Time))
	r.holdsAt = now.Add(-age)
	if age < MaxAge {
		r.checkAt = r.holdsAt.Add(MaxAge)
		return nil
	}

	q := r.query
	q.Forecast = present
	q.Quiet = true
	forecast, err := r.ask(q)
	r.checkAt = now.Add(MaxAge)

	switch {
	case err != nil:
	case AnswerOf(forecast).Token == r.answer.Token:
		r.holdsAt = now
	default:
		r.awaitsRound = true
		if forecast.Index == r.answer.Index { // otherwise that round has come by itself
			r.source.Advance()
		}
	}
	return err
}
