package sim

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// audited records a canister's accounts if q is an audit query. final is 1 for the audit at the end of the run.
func (c *cluster) audited(q *fsm.Query, a *node.Answer, final uint64) {
	if c.opts.Load == nil && q.Method == check.AuditMethod && a.Status == fsm.StatusReplied {
		c.record(history.Event{Kind: history.Audited, Round: uint64(a.Round), Text: q.Canister + " " + string(a.Reply), Count: final})
	}
}

// audit records the accounts of all canisters that have them, once in-flight transfers have arrived or the timeout has
// passed. It needs a leader.
func (c *cluster) audit() {
	var asked []fsm.Query
	for i := range c.work.Modules {
		if m := &c.work.Modules[i]; c.opts.Load == nil && slices.Contains(m.Queries, check.AuditMethod) {
			asked = append(asked, fsm.Query{Canister: m.Name, Method: check.AuditMethod})
		}
	}
	deadline := time.Now().Add(c.plan.Time.Quiet)
	for len(asked) > 0 {
		c.setClocks()
		answers, rest := c.ask(asked)
		over := time.Now().After(deadline)
		if answers != nil && (rest == 0 || over) {
			for i := range asked {
				c.audited(&asked[i], &answers[i], 1)
			}
			return
		}
		if over || !ground.Sleep(50*time.Millisecond, c.failed) {
			return
		}
	}
}

// setClocks advances all clocks to at least the time of the newest round. After a clock has jumped ahead, round time
// stands still until the other clocks catch up, and timers set since then do not fire.
func (c *cluster) setClocks() {
	newest := c.newestTime()
	for _, m := range c.members {
		m.mu.Lock()
		m.drift = nil
		m.skew = max(m.skew, time.Until(newest))
		m.mu.Unlock()
	}
}

// newestTime returns the latest timestamp of any round.
func (c *cluster) newestTime() time.Time {
	newest := c.began
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.log {
		if r.time.After(newest) {
			newest = r.time
		}
	}
	return newest
}

// ask queries the canisters' accounts, and restarts a canister that does not reply, since it may be stopped. rest is
// the amount in flight. answers is nil unless all replied.
func (c *cluster) ask(asked []fsm.Query) (answers []node.Answer, rest uint64) {
	leader := c.leaderNow()
	if leader == 0 {
		return nil, 0
	}
	for i := range asked {
		q := &asked[i]
		a, err := c.call(leader, func(ctx context.Context, p process) (node.Answer, error) { return p.Query(ctx, *q) })
		if err != nil {
			return nil, 0
		}
		if a.Status != fsm.StatusReplied {
			start := fsm.Message{Kind: fsm.KindStart, Canister: q.Canister}
			_, _ = c.call(leader, func(ctx context.Context, p process) (node.Answer, error) { return p.Submit(ctx, start) }) // the caller retries
			return nil, 0
		}
		answers = append(answers, a)
		if books, err := check.ParseBooks(q.Canister + " " + string(a.Reply)); err == nil { // the checker reports parse errors
			rest += books.OnTheWay()
		}
	}
	return answers, rest
}
