package watch

import (
	"context"
	"time"
)

// shortWait is the wait below which a poll runs its query itself, since a lane may take longer.
const shortWait = time.Second

// waiter is a poll in progress. It runs on the request's goroutine.
type waiter struct {
	Poll
	table *table
	entry *entry

	began, end time.Time
	// index is that of the newest state when the poll began.
	index uint64
	// isQuery is set if the poll must not end before it has compared a fresh answer, like an ordinary query.
	isQuery bool
	// mayRun is set until the poll has refreshed the entry itself.
	mayRun bool
	// isExpired is set once the poll's wait is over.
	isExpired bool
	// isSettling is set once Settle is closed.
	isSettling bool
	// turn is when the poll may answer, or zero until it has an answer.
	turn time.Time
}

// newWaiter must be called with the hub's lock.
func newWaiter(t *table, p Poll, owner string) *waiter {
	e := t.entryFor(key{canister: p.Query.Canister, method: p.Query.Method, arg: string(p.Query.Arg), owner: owner})
	head := t.hub.source.Head(e.canister)
	w := &waiter{Poll: p, table: t, entry: e, began: time.Now(), index: head.Index,
		isQuery: p.Seen == "" || p.Wait < shortWait, mayRun: true}
	w.end = t.ends.add(w.began, p.Wait)

	t.polls++
	e.polls++
	e.seenBy[p.Seen]++
	e.wanted = w.index

	// A client that was busy with an answer may have missed the entry's turn. Mere renewals would crowd out the hints.
	switch {
	case w.isQuery || !e.isDue(&head, w.began):
	case e.awaitsRenewal:
		e.lane.wake()
	default:
		e.lane.hurry(e)
	}
	return w
}

func (w *waiter) leave() {
	t, e := w.table, w.entry
	t.hub.mu.Lock()
	defer t.hub.mu.Unlock()
	t.ends.remove(w.end)

	t.polls--
	e.polls--
	e.awaitsRenewal = w.isExpired || w.isSettling

	// The successor of a poll with Settle comes only once the other polls of its request have ended.
	next := time.Now()
	if last := w.began.Add(w.Wait); w.Settle != nil && last.After(next) {
		next = last
	}
	if next.After(e.expectedAt) {
		e.expectedAt = next
	}

	e.seenBy[w.Seen]--
	if e.seenBy[w.Seen] == 0 {
		delete(e.seenBy, w.Seen)
	}
	e.trim()
}

// step says what a poll does next. Unless isDone is set, it waits for one of the channels, which may be nil.
type step struct {
	isDone bool
	answer Answer
	err    error

	signal <-chan struct{}
	// ownRun is Hub.ownRuns if the poll must refresh its entry.
	ownRun chan struct{}
	// turn fires when the poll may answer.
	turn <-chan time.Time
}

func (w *waiter) await(ctx context.Context) (Answer, error) {
	expiry := time.NewTimer(time.Until(w.end))
	defer expiry.Stop()

	settle := w.Settle
	for {
		s := w.nextStep()
		if s.isDone {
			return s.answer, s.err
		}

		select {
		case <-s.signal:
		case <-s.turn:
		case s.ownRun <- struct{}{}:
			w.refresh()
			<-s.ownRun
		case <-expiry.C:
			w.isExpired = true
		case <-settle:
			w.isSettling = true
			settle = nil
		case <-w.table.ctx.Done():
			return Answer{}, context.Cause(w.table.ctx)
		case <-ctx.Done():
			return Answer{}, context.Cause(ctx)
		}
	}
}

func (w *waiter) nextStep() step {
	t, e := w.table, w.entry
	t.hub.mu.Lock()
	defer t.hub.mu.Unlock()

	isNew := e.answer.Token != w.Seen
	switch {
	case e.err != nil:
		return step{isDone: true, err: e.err}
	case isNew && w.isServed():
		return w.deliver()
	case w.isExpired && w.Settle != nil && !w.isQuery && !w.isSettled():
		return step{isDone: true, err: ErrBehind}
	case w.isExpired && (!w.isQuery || w.isServed()), w.isSettling && !isNew && w.isSettled():
		return step{isDone: true, answer: Answer{Token: w.Seen}}
	case w.mustRun():
		return step{ownRun: t.hub.ownRuns, signal: e.refreshed}
	case isNew || w.isSettling || (w.isQuery && !w.isServed()):
		return step{signal: e.refreshed}
	}
	return step{signal: e.changed}
}

// refresh refreshes the entry, unless another goroutine has come first.
func (w *waiter) refresh() {
	w.table.hub.mu.Lock()
	defer w.table.hub.mu.Unlock()
	if w.mustRun() {
		w.mayRun = false
		w.table.refresh(w.entry, w.Seen != "", 0)
	}
}

// The remaining methods need the hub's lock.

// isServed reports whether the entry's answer is fresh enough for the poll, and has a result if the poll needs one.
func (w *waiter) isServed() bool {
	e := w.entry
	lacksResult := !e.hasResult && e.answer.Token != w.Seen
	switch {
	case e.answer.Token == "" || lacksResult || e.answer.Index < w.index:
		return false
	case !e.answer.WantsRecentTime:
		return true
	case w.isQuery && e.checkedAt.Before(w.began): // the clock may have been set since
		return false
	}
	return w.began.Sub(e.holdsAt) < MaxAge
}

// isSettled reports whether no run can tell the poll more about the state in which it began.
func (w *waiter) isSettled() bool {
	e := w.entry
	head := w.table.hub.source.Head(e.canister)
	return w.isServed() || (!w.isQuery && !e.isRunning && !e.isDue(&head, time.Now()))
}

func (w *waiter) mustRun() bool {
	e := w.entry
	isNeeded := e.answer.Token == "" || (w.isQuery && !w.isServed())
	return isNeeded && w.mayRun && !e.isRunning && e.err == nil
}

// deliver returns the entry's answer, or the wait for the poll's turn. There may be a newer answer after that.
func (w *waiter) deliver() step {
	// A first poll has no answer to wait for, so its Wait does not shorten its turn.
	if !w.isExpired || w.Seen == "" {
		if w.turn.IsZero() {
			w.turn = w.takeTurn()
		}
		if delay := time.Until(w.turn); delay > 0 {
			return step{turn: time.After(delay)}
		}
	}
	return step{isDone: true, answer: w.entry.answer}
}

func (w *waiter) takeTurn() time.Time {
	t, e := w.table, w.entry
	if w.Seen == "" {
		latest := w.began.Add(firstHastyTime)
		if !w.Deadline.IsZero() && w.Deadline.Before(latest) {
			latest = w.Deadline
		}
		return t.firstAnswers.take(latest)
	}

	hasty := max(hastyTime, time.Duration(t.polls)*hastyTimePerPoll)
	if isQuiet := e.changedBefore.IsZero() || e.changedAt.Sub(e.changedBefore) > hasty; isQuiet {
		hasty = hastyTime
	}
	return t.answers.take(w.began.Add(hasty))
}
