package sim

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// accountAudit records the account totals of the bank workload's canisters, for the checker "conservation". A nil
// *accountAudit records nothing.
type accountAudit struct {
	cluster auditedCluster
	// queries has one query for each canister that keeps accounts.
	queries []fsm.Query
}

// auditedCluster is the part of cluster that an accountAudit uses.
type auditedCluster interface {
	record(history.Event)
	sleep(time.Duration) bool
	advanceClocks()
	currentLeader() int
	query(to int, q fsm.Query) (node.Answer, error)
	submit(to int, m fsm.Message) (node.Answer, error)
}

func newAccountAudit(c auditedCluster, modules []workload.Module) *accountAudit {
	a := &accountAudit{cluster: c}
	for i := range modules {
		if m := &modules[i]; slices.Contains(m.Queries, check.AuditMethod) {
			a.queries = append(a.queries, fsm.Query{Canister: m.Name, Method: check.AuditMethod})
		}
	}
	return a
}

// observe records the answer to a client's query, if it holds account totals.
func (a *accountAudit) observe(q *fsm.Query, answer *node.Answer) {
	if a != nil && q.Method == check.AuditMethod && answer.Status == fsm.StatusReplied {
		a.cluster.record(auditEvent(q, answer))
	}
}

func auditEvent(q *fsm.Query, a *node.Answer) history.Event {
	return history.Event{Kind: history.Audited, Round: uint64(a.Round), Text: q.Canister + " " + string(a.Reply)}
}

// finish records the final totals. It waits up to timeout for transfers between the canisters to arrive. It records
// nothing unless a leader and all those canisters answer.
func (a *accountAudit) finish(timeout time.Duration) {
	if a == nil || len(a.queries) == 0 {
		return
	}

	deadline := time.Now().Add(timeout)
	var before []check.Books
	for {
		a.cluster.advanceClocks()
		answers, books := a.queryAll()
		over := time.Now().After(deadline)
		if answers != nil && (over || check.AtRest(before, books)) {
			a.recordFinal(answers)
			return
		}

		if over || !a.cluster.sleep(50*time.Millisecond) {
			return
		}
		before = books
	}
}

func (a *accountAudit) recordFinal(answers []node.Answer) {
	for i := range a.queries {
		e := auditEvent(&a.queries[i], &answers[i])
		e.Count = 1 // marks the final audit
		a.cluster.record(e)
	}
}

// queryAll sends the queries to the leader, and returns the answers and the account totals parsed from them. Both are
// nil unless every canister replied.
func (a *accountAudit) queryAll() (answers []node.Answer, all []check.Books) {
	leader := a.cluster.currentLeader()
	if leader == 0 {
		return nil, nil
	}

	for _, q := range a.queries {
		answer, err := a.cluster.query(leader, q)
		if err != nil {
			return nil, nil
		}
		if answer.Status != fsm.StatusReplied {
			// The workload may have stopped the canister. The caller retries, so the error does not matter.
			_, _ = a.cluster.submit(leader, fsm.Message{Kind: fsm.KindStart, Canister: q.Canister})
			return nil, nil
		}

		answers = append(answers, answer)
		books, err := check.ParseBooks(q.Canister + " " + string(answer.Reply))
		if err == nil { // the checker reports parse errors
			all = append(all, books)
		}
	}
	return answers, all
}
