package clustertest

import (
	"bytes"

	"github.com/lockstep-raft/lockstep/fsm"
)

// maxKeptAnswers bounds the answers that a run keeps for one state.
const maxKeptAnswers = 256

type queryKey struct {
	program, method, arg, caller string
	fromPage                     bool
}

// keptAnswers has the answers that depend only on the state after one round. Idle workers and invariants mostly repeat
// their queries.
type keptAnswers struct {
	round   fsm.RoundNumber
	byQuery map[queryKey]fsm.QueryResult
}

// evaluate runs a query on the explorer's state, which is that after the given round. A Go program's answer is reused
// until the next step, unless the query has read the clock or random numbers. The caller must hold m.mu.
func (m *localMachine) evaluate(q fsm.Query, round fsm.RoundNumber) (fsm.QueryResult, error) {
	p := m.run.programs.named(q.Canister)
	isOrdinary := p != nil && m.installed.of(p).Go && round == m.round && q.MaxFuel == 0
	if needsOutput := m.x.story != nil; needsOutput || !isOrdinary {
		return m.x.Read(q)
	}

	kept := &m.answers
	if kept.round != round || len(kept.byQuery) == maxKeptAnswers {
		kept.round = round
		clear(kept.byQuery)
	}
	key := queryKey{program: q.Canister, method: q.Method, arg: string(q.Arg), caller: string(q.Caller),
		fromPage: q.FromPage}
	r, found := kept.byQuery[key]
	if !found {
		var err error
		if r, err = m.x.Read(q); err != nil || r.WantsRecentTime || r.IsRandom {
			return r, err
		}
		kept.byQuery[key] = r
	}

	r.Time = m.x.Time()
	r.Reply = bytes.Clone(r.Reply) // a client's results may alias it
	return r, nil
}
