package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// Fault implements TestCluster.
func (s *stage) Fault(text string) (end func(), err error) {
	c := s.c
	f, timed, err := parseFault(c.plan, text)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.faultsBegun++
	number := len(c.plan.Faults) + int(c.faultsBegun)
	c.mu.Unlock()
	c.record(history.Event{Kind: history.FaultBegin, Fault: uint32(number), Text: text})
	roles := c.currentRoles()
	stop := injectors[f.Kind](c.faults, injection{f, number, roles, f.Nodes.Resolve(roles)})
	var ending atomic.Bool // stop may sleep, and waiting for a sync.Once would stop virtual time
	ended := make(chan struct{})
	end = func() {
		if !ending.Swap(true) {
			var hits uint64
			if stop != nil {
				hits = stop()
			}
			c.record(history.Event{Kind: history.FaultEnd, Fault: uint32(number), Text: text, Count: hits})
			close(ended)
		}
		<-ended
	}
	s.mu.Lock()
	s.ends = append(s.ends, end)
	over := s.over
	s.mu.Unlock()
	if f.For == 0 || over {
		end()
	} else if timed {
		time.AfterFunc(f.For, end)
	}
	return end, nil
}

// endFaults ends the scripted faults, unless the run has failed.
func (s *stage) endFaults() {
	s.mu.Lock()
	ends := slices.Clone(s.ends)
	s.over = true
	s.mu.Unlock()
	select {
	case <-s.c.failed:
	default:
		for _, end := range ends {
			end()
		}
	}
}

// parseFault parses a fault for the cluster of a plan. timed reports whether the text gives the fault's length.
func parseFault(of *plan.Plan, text string) (f *plan.Fault, timed bool, err error) {
	words := strings.Fields(text)
	if len(words) == 0 || strings.Contains(text, "\n") || words[0] == "at" {
		return nil, false, errors.New(`want one fault without "at TIME", such as "for 2s kill nodes=leader"`)
	}
	timed = words[0] == "for"
	if spec, ok := plan.SpecOf(plan.Kind(words[0])); ok && spec.Lasting != plan.Momentary {
		const usual = 10 * time.Second // it paces the faults that have steps
		text = fmt.Sprintf("for %v %s", min(max(usual, spec.Least), cmp.Or(spec.Most, plan.MaxTime)), text)
	}
	head := plan.Plan{Time: plan.Time{Run: plan.MaxTime, Quiet: plan.MaxTime, Window: of.Time.Window},
		Cluster: of.Cluster, Replicas: of.Replicas, Workload: of.Workload}
	p, err := plan.Parse(strings.NewReader(head.String()+"at 0s "+text+"\n"), "plan")
	if err == nil {
		err = p.Supports(plan.Sim)
	}
	if err != nil {
		return nil, false, err
	}
	if f = &p.Faults[0]; f.When != "" || f.Ends != "" {
		return nil, false, errors.New("a scripted fault cannot have when= or ends=")
	}
	return f, timed, nil
}
