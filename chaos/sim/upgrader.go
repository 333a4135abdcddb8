package sim

import (
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
)

// startUpgrader starts the client that upgrades the user's canisters, if the run has upgrades.
func (cs *clients) startUpgrader() {
	c := cs.c
	if !c.work.Upgrades() {
		return
	}

	// Its number follows those of the prober, the readers and the operator.
	w := &c.plan.Workload
	cl := &client{clients: cs, number: w.Clients + 2 + readerCount(w), rng: c.rng.fork()}
	sleep := func(d time.Duration) bool { return ground.Sleep(d, cs.stop) && !c.isCalm() }
	u := &sender.Upgrader{Work: c.work, Line: cl, Monitor: c.properties.monitor,
		Record: c.record, Sleep: sleep}
	cs.wg.Go(u.Run)
}

// newUpgradeWatch returns nil unless the run upgrades a Go package.
func (inc *incarnation) newUpgradeWatch() *sender.UpgradeWatch {
	c := inc.m.c
	if !c.work.UpgradesGo() {
		return nil
	}

	w := &sender.UpgradeWatch{Record: inc.record}
	w.Witness.Private = c.opts.Load.Start() != nil
	return w
}
