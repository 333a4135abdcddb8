package node

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/outcall"
)

// validateOutcalls checks AllowOutcalls and OutcallAnswers.
func (c *Config) validateOutcalls(errs *problems) {
	for _, host := range c.AllowOutcalls {
		if _, err := outcall.ParseHost(host); err != nil {
			errs.add("AllowOutcalls (--allow-outcall): %w", err)
		}
	}
	if c.OutcallAnswers == nil {
		return
	}
	if _, err := outcall.ParseAnswers(c.OutcallAnswers); err != nil {
		errs.add("OutcallAnswers (--outcalls): %w", err)
	}
	if len(c.AllowOutcalls) > 0 {
		errs.add("AllowOutcalls (--allow-outcall) and OutcallAnswers (--outcalls) exclude each other")
	}
}

// newOutcalls returns the replica's service for HTTP outcalls. Start it once Raft and the batcher exist.
func (r *replica) newOutcalls() *outcall.Service {
	c := outcall.ServiceConfig{
		ID: r.cfg.ID, Send: r.outcallSource(), Confirm: r.confirmState, Logger: r.logger,
		Voters: func() []string { return r.peers.Roster().Voters() },
		Leads:  func() bool { return r.fence.Err() == nil && r.raft.State() == raft.Leader },
		Propose: func(ctx context.Context, m fsm.Message) (fsm.Status, error) {
			answer, err := r.batcher.Submit(ctx, m)
			return answer.Status, err
		},
	}
	if r.parts.Outcalls != nil {
		c.Machine = r.parts.Outcalls
		c.Network, _ = r.parts.Greeter.(outcall.Network)
	}
	return outcall.NewService(c)
}

// confirmState waits until this leader's state is up to date, so that the HTTP outcalls and periodic methods that it
// lists are current. It first waits for the bootstrap entry: a state restored from a backup lists the backup's
// outcalls until that entry rejects them.
func (r *replica) confirmState(ctx context.Context) error {
	if err := r.members.AwaitBootstrap(ctx); err != nil {
		return err
	}
	return r.waitLinearizable(ctx)
}

// outcallSource returns the function that performs a canister's HTTP outcall: it answers from Config.OutcallAnswers if
// that is set, and otherwise sends the request to an allowed host. The configuration must have been validated.
func (res *resources) outcallSource() func(context.Context, *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
	if res.cfg.OutcallAnswers != nil {
		answers, _ := outcall.ParseAnswers(res.cfg.OutcallAnswers)
		return func(_ context.Context, h *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
			return answers.Respond(res.cfg.ID, h)
		}
	}
	client := &outcall.Client{Replicas: res.replicaPorts}
	for _, text := range res.cfg.AllowOutcalls {
		host, _ := outcall.ParseHost(text)
		client.Allowed = append(client.Allowed, host)
	}
	return client.Send
}

// replicaPorts returns all addresses at which this node or a member listens.
func (res *resources) replicaPorts() []string {
	addresses := []string{res.cfg.RaftAddr, res.cfg.HTTPAddr, res.clientAddr}
	for _, p := range append(res.peers.Members(), res.cfg.Peers...) {
		addresses = append(addresses, p.Raft, p.HTTP)
	}
	return addresses
}
