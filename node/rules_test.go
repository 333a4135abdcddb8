package node

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// withoutRules hides a machine's rule set, so that no bootstrap entry is proposed and the cluster keeps the first.
type withoutRules struct{ Machine }

func (m withoutRules) Status() fsm.MachineStatus {
	s := m.Machine.Status()
	s.Rules = 0
	return s
}

// Until a cluster has rule set 4, a member may run a program that stops at a round with that rule set's fields.
func TestNoRoundIsNewerThanTheClustersRules(t *testing.T) {
	c := startCluster(t, 1, func(cfg *Config) { cfg.Wrap.Machine = func(m Machine) Machine { return withoutRules{m} } })
	n := c.nodes[c.leader()]
	install := fsm.Message{Kind: fsm.KindInstall, Canister: "a", Module: []byte("(module)"),
		Extra: &fsm.MessageExtra{Variables: []fsm.Variable{{Name: "A", Value: "b"}}}}
	_, direct := n.Submit(c.ctx, install)
	posted := c.postOnce(c.addresses()[0], "/v1/canisters/a?env=A=b", install.Module)
	for _, err := range []error{direct, posted} {
		if err == nil {
			t.Fatal("the installation was proposed")
		}
		c.want(err.Error(), "", "needs rule set 4")
	}
	if err := c.postOnce(c.addresses()[0], "/v1/canisters/a", install.Module); err != nil {
		t.Fatal(err)
	}
	err := apiReplica{n.current()}.Rounds(0, func(r wire.LogRound) error {
		if version, err := fsm.RoundVersion(r.Data); err != nil || version != 2 {
			return errors.Join(errors.New("a round is not of the first release's version"), err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
