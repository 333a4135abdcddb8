package clustertest

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/clustertest/internal/outage"
)

// Fault begins a fault. Unless the text gives its length, it lasts until end is called or the test returns. A test that
// calls Fault gets no generated faults or outages.
//
// A fault of the cluster is written as in a plan, but without "at TIME": "kill nodes=leader", or "for 2s partition
// nodes=1". The test then runs only on simulated clusters.
//
// An outage, such as "for 2s lose-replies process=worker call=Ack", begins with the next request that matches. A stop
// also begins with a method's call. An outage runs on both layers.
func (c *Client) Fault(text string) (end func()) {
	c.exitIfEnded()
	o, isOutage, err := outage.Parse(text)
	switch {
	case err != nil:
	case isOutage && c.run.urls == nil:
		end, err = c.run.service.script(o)
	default:
		c.run.require(needScript | needReplicas)
		if end, err = c.run.cluster.Fault(text); err == nil {
			c.run.journal.noteFault(c.label(), "begins the fault "+text)
		}
	}

	if err != nil {
		c.Fatalf("invalid fault %q: %v", text, err)
	}
	return end
}

// script adds an outage to the schedule. A name that matches nothing is an error, since the outage would never strike.
func (s *service) script(o outage.Outage) (end func(), err error) {
	var named *process
	var hasProcesses bool
	s.update(func() {
		named = s.processes[strings.ToLower(o.Process)]
		hasProcesses = len(s.processes) > 0
	})
	switch {
	case named != nil:
		o.Process = named.name
	case o.Process != "":
		return nil, fmt.Errorf("the test has started no process %s", o.Process)
	case o.Kind.NeedsProcess() && !hasProcesses:
		return nil, errors.New("it needs a process of Go or Serve")
	}

	if strings.HasPrefix(o.Call, "/") {
		o.Call = resourcePath.FindString(o.Call)
	} else if o.Call != "" {
		p, name := s.run.programs.split(o.Call)
		m, err := s.run.installedVersion(p).find(name)
		if err != nil {
			return nil, err
		}
		o.Call = m.sourceTitle()
	}

	s.run.require(needScript)
	end = s.outages.Script(o)
	context.AfterFunc(s.run.ctx, end)
	return end, nil
}
