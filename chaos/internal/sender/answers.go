package sender

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
)

// An upgrade to the module that a canister already runs should keep its state. The Upgrader holds back the other
// clients, asks the same queries before and after, and warns if an answer changes, as the fuzzer does.
const (
	// comparedQueries bounds the queries of one comparison.
	comparedQueries = 12
	// queryTries is how often a query is sent that is refused at once, as by a follower.
	queryTries = 3
	// holdTime is how long the other clients are held back for each call. Under faults, they go on without it.
	holdTime = 500 * time.Millisecond
	// controlTime passes before a changed answer is asked for again, to see whether it depends on the clock.
	controlTime = 1100 * time.Millisecond
)

// answers holds the replies to queries about a state that no client has changed meanwhile.
type answers struct {
	queries []fsm.Query
	results []fsm.Result
	// updates is traffic.updates when the first one was asked.
	updates uint64
}

// ask sends a query, and holds back the other clients' updates for the next step.
func (u *Upgrader) ask(q fsm.Query) fsm.Result {
	began := time.Now()
	for range queryTries {
		u.Work.traffic.hold(holdTime)
		u.Line.Query(q, history.Query)
		if u.Line.Result().Status != 0 || time.Since(began) > holdTime {
			break
		}
	}
	return u.Line.Result()
}

// answersBefore returns the answers that the next upgrade of k should keep.
func (u *Upgrader) answersBefore(k *upgraded) (a answers) {
	u.Work.traffic.hold(holdTime)
	if u.session == 0 {
		u.openSession() // that takes a round, which must not come between
	}
	if k.old || k.Ticks || k.Upgrade.Arg != nil { // then answers may change
		return a
	}

	// A call in flight mostly ends within a few round trips.
	for range 10 {
		if u.Work.traffic.inFlight.Load() == 0 || !u.Sleep(holdTime/20) {
			break
		}
	}
	a.updates = u.Work.traffic.updates.Load()
	if u.Work.traffic.inFlight.Load() > 0 {
		return a
	}

	for _, q := range u.queriesOf(k) {
		r := u.ask(q)
		if r.Status == 0 {
			break
		}
		if r.Status == fsm.StatusReplied {
			a.queries, a.results = append(a.queries, q), append(a.results, r)
		}
	}
	return a
}

// queriesOf returns different queries of k, other than properties: those that clients sent last, then generated ones.
func (u *Upgrader) queriesOf(k *upgraded) (list []fsm.Query) {
	properties := slices.Concat(k.Properties.Invariants, k.Properties.AtRest)
	for _, m := range slices.Concat(u.Work.traffic.recentQueries(), u.Work.Queries) {
		own := m.Canister == k.Name && m.Signer == "" && !slices.Contains(properties, m.Method)
		same := func(q fsm.Query) bool { return q.Method == m.Method && bytes.Equal(q.Arg, m.Arg) }
		if own && len(list) < comparedQueries && !slices.ContainsFunc(list, same) {
			list = append(list, queryOf(m))
		}
	}
	return list
}

// compareAnswers asks the queries again after the upgrade in the given round, and warns of the first changed answer.
func (u *Upgrader) compareAnswers(k *upgraded, before answers, round fsm.RoundNumber) {
	undisturbed := func() bool { return u.Work.traffic.updates.Load() == before.updates }
	for i, q := range before.queries {
		old := &before.results[i]
		if old.Round+1 != round {
			continue
		}
		now := u.ask(q)
		if now.Round != round || !undisturbed() {
			return
		}
		if now.Status != fsm.StatusReplied || callresult.SameReply(old.Reply, now.Reply) {
			continue
		}

		// The upgrade's round has a later time, so an answer that depends on the clock has changed anyway.
		u.Work.traffic.hold(controlTime + holdTime)
		if !u.Sleep(controlTime) {
			return
		}
		for range queryTries {
			if u.Line.OpenSession() != 0 { // that makes a round with the later time
				break
			}
		}
		if later := u.ask(q); later.Round > round && undisturbed() && callresult.SameReply(now.Reply, later.Reply) {
			u.warnOfChange(k, q, old.Reply, now.Reply)
		}
		return
	}
}

func (u *Upgrader) warnOfChange(k *upgraded, q fsm.Query, before, after []byte) {
	style := calltext.Style{Go: k.IsGoPackage()}
	arguments := strings.TrimPrefix(style.Call(q.Method, q.Arg, k.Interface), q.Method)
	was, is := style.Reply(q.Method, before, k.Interface), style.Reply(q.Method, after, k.Interface)
	change := fmt.Sprintf(" from %s to %s", was, is)
	if was == is { // both are shortened
		change = ""
	}
	u.warn("an upgrade of %s has changed the answer of %s%s%s", k.Name, cmp.Or(k.GoMethods[q.Method], q.Method),
		arguments, change)
}
