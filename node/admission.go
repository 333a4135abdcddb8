package node

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
)

// admit decides on the leader whether a message may enter a round. It finds the canister's name, and asks the canister whether it wants
// an update.
func admit(ctx context.Context, rep Replica, msg *fsm.Message) (err error) {
	if err := rep.AwaitBootstrap(ctx); err != nil {
		return err
	}
	if msg.Canister, err = resolve(ctx, rep, msg.Canister); err != nil || msg.Kind != fsm.KindUpdate {
		return err
	}
	refusal, err := rep.Machine().Inspect(msg)
	if err != nil {
		return refused(err)
	}
	if refusal != "" {
		return &errBody{http.StatusForbidden, refused(errors.New(refusal))}
	}
	return nil
}
