package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func (c *injector) addRule(r *ground.Rule) endFunc {
	c.net.Add(r)
	return func() uint64 { return c.net.Remove(r) }
}

func (c *injector) links(f injection) endFunc { return c.addRule(ground.RuleOf(f.Fault, f.roles)) }

func (c *injector) swizzle(f injection) endFunc { return c.net.Swizzle(f.Fault, f.roles, c.rng.fork()) }

// truncateInstalls truncates checkpoint transfers, and records a history.MarkInstallCut for each.
func (c *injector) truncateInstalls(f injection) endFunc {
	r := ground.RuleOf(f.Fault, f.roles)
	cut := r.Apply
	r.Apply = func(rng *rand.Rand, size int, m *ground.Fate) {
		cut(rng, size, m)
		c.record(history.Event{Kind: history.Mark, Text: string(history.MarkInstallCut)})
	}
	return c.addRule(r)
}

// partition cuts replicas off from each other; clients reach them all.
func (c *injector) partition(f injection) endFunc {
	r := ground.RuleOf(f.Fault, f.roles)
	end := c.addRule(r)
	if leader := f.roles.Leader; f.Kind == plan.Partition && slices.Contains(f.nodes, leader) {
		c.record(history.Event{Kind: history.Mark, Node: uint8(leader), Text: string(history.MarkPartitionLeader)})
	}
	switch f.Until {
	case plan.Compacted:
		go c.healWhen(r, func() bool { return c.compacted(f.nodes) })
	case plan.Diverged:
		go c.healWhen(r, func() bool { return c.diverged(f.nodes) })
	}
	return end
}

// healWhen removes the partition's rule r as soon as the given condition is true. It polls until then, or until the
// rule is gone.
func (c *injector) healWhen(r *ground.Rule, holds func() bool) {
	for ground.Sleep(20*time.Millisecond, c.failed) {
		if !c.net.Has(r) {
			return
		}
		if holds() {
			c.net.Remove(r)
			return
		}
	}
}

// splitLogs returns the logs of the running replicas, split into the given nodes and the others.
func (c *injector) splitLogs(nodes []int) (of, others []ground.Image) {
	for _, m := range c.members {
		inc := m.current()
		if inc == nil {
			continue
		}
		var log ground.Image
		inc.disk.Look(func(m *ground.Image) { log = m.Clone() })
		if slices.Contains(nodes, m.number) {
			of = append(of, log)
		} else {
			others = append(others, log)
		}
	}
	return of, others
}

// compacted reports whether some other running replica has compacted its log past the last entries of all the given
// nodes.
func (c *injector) compacted(nodes []int) bool {
	var behind, first uint64
	of, others := c.splitLogs(nodes)
	for i := range of {
		behind = max(behind, of[i].Last())
	}
	for i := range others {
		first = max(first, others[i].First)
	}
	return first > behind+1
}

// diverged reports whether another replica leads and the first entry of its log conflicts with a given node's log.
func (c *injector) diverged(nodes []int) bool {
	leader := c.currentLeader()
	if leader == 0 || slices.Contains(nodes, leader) {
		return false
	}
	of, _ := c.splitLogs(nodes)
	leaders, _ := c.splitLogs([]int{leader})
	return slices.ContainsFunc(of, func(own ground.Image) bool {
		return slices.ContainsFunc(leaders, func(other ground.Image) bool {
			theirs, held := other.At(other.First), own.At(other.First)
			return theirs != nil && held != nil && theirs.Term != held.Term
		})
	})
}
