package sim

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// setUp waits for the cluster's first round and installs the canisters, and reports whether that succeeded. Faults
// start only afterwards, since replicas have no data to lose before then.
func (c *cluster) setUp() bool {
	err := c.installAll()
	if err != nil && !c.hasFailed() { // else a violation or an earlier failure has ended the run, and is its result
		c.fail(err)
	}
	return err == nil
}

func (c *cluster) installAll() error {
	if err := c.commitFirstRound(); err != nil {
		return err
	}

	for _, m := range c.work.Modules {
		prepare := c.install
		if m.Installed {
			prepare = c.setLimits
		}
		if err := prepare(m); err != nil {
			return err
		}
	}

	if c.hasOperator() {
		return c.installOperator()
	}
	return nil
}

// commitFirstRound waits for a leader and commits a round by opening a session. It does nothing if installing the
// canisters will commit one anyway.
func (c *cluster) commitFirstRound() error {
	if len(c.work.Modules) > 0 && c.opts.Load.Start() == nil {
		return nil
	}
	_, err := c.submitWithRetries(fsm.Message{Kind: fsm.KindOpenSession})
	return err
}

// setLimits sets a canister's limits, if it has any of its own.
func (c *cluster) setLimits(m workload.Module) error {
	if m.Limits == "" {
		return nil
	}
	a, err := c.submitWithRetries(fsm.Message{Kind: fsm.KindLimits, Canister: m.Name, Arg: []byte(m.Limits),
		Caller: m.Caller})
	if err != nil {
		return fmt.Errorf("set limits: %w", err)
	}
	if a.Status != fsm.StatusReplied {
		return fmt.Errorf("set limits: %s", a.Text)
	}
	return nil
}

// install installs a canister and sets its limits.
func (c *cluster) install(m workload.Module) error {
	a, err := c.submitWithRetries(m.Installation())
	if err != nil {
		return fmt.Errorf("install canister %s: %w", m.Name, err)
	}
	exists := a.Status == fsm.StatusRefused && strings.Contains(a.Text, "there is a canister") // from an earlier attempt
	if a.Status != fsm.StatusReplied && !exists {
		return m.NotInstalled(a.Status, a.Text)
	}
	if err := c.setLimits(m); err != nil {
		return fmt.Errorf("canister %s: %w", m.Name, err)
	}
	return nil
}

// submitWithRetries submits m to the leader. It retries for up to a minute of virtual time.
func (c *cluster) submitWithRetries(m fsm.Message) (node.Answer, error) {
	deadline := time.Now().Add(time.Minute)
	for {
		a, err := c.submit(max(c.currentLeader(), 1), m)
		switch {
		case err == nil:
			return a, nil
		case time.Now().After(deadline):
			c.mu.Lock()
			defer c.mu.Unlock()
			return a, fmt.Errorf("no leader after a minute: %w", errors.Join(err, c.startErr))
		case !ground.Sleep(50*time.Millisecond, c.failed):
			return a, errors.New("the run ended")
		}
	}
}
