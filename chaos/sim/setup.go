package sim

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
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
		return wording.Errorf("install canister %s: %w", m.Name, err)
	}
	exists := a.Status == fsm.StatusRefused && strings.Contains(a.Text, "there is a canister") // from an earlier attempt
	if a.Status != fsm.StatusReplied && !exists {
		return m.NotInstalled(a.Status, a.Text)
	}
	if err := c.setLimits(m); err != nil {
		return wording.Errorf("canister %s: %w", m.Name, err)
	}
	return nil
}

// setupTimeout is the virtual time for which a message of the setup is retried.
const setupTimeout = time.Minute

// submitWithRetries submits m to the leader. It retries for up to setupTimeout.
func (c *cluster) submitWithRetries(m fsm.Message) (node.Answer, error) {
	deadline := time.Now().Add(setupTimeout)
	for {
		a, err := c.submit(max(c.currentLeader(), 1), m)
		switch {
		case err == nil:
			return a, nil
		case time.Now().After(deadline):
			return a, c.giveUpSetup(err)
		case !ground.Sleep(50*time.Millisecond, c.failed):
			return a, errors.New("the run ended")
		}
	}
}

// ampleElections is a number of election timeouts in which healthy replicas surely elect a leader.
const ampleElections = 30

// giveUpSetup returns the error of a setup whose last attempt has failed with err. No fault has begun yet, so a cluster
// that has not committed a single round violates liveness, unless the host or the user's input can be the cause.
func (c *cluster) giveUpSetup(err error) error {
	c.mu.Lock()
	replicaErr := c.startErr
	c.mu.Unlock()

	excused := replicaErr != nil || c.opts.Load != nil || setupTimeout < ampleElections*c.electionTimeout()
	if !excused && c.log.count() == 0 {
		c.record(history.Event{Kind: history.Stuck, Node: uint8(max(c.currentLeader(), 1)),
			Text: "the cluster has committed no round in a minute without faults"})
	}
	return fmt.Errorf("no leader after a minute: %w", errors.Join(err, replicaErr))
}
