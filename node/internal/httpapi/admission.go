package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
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
		return wire.Refused(err)
	}
	if refusal != "" {
		return &wire.StatusError{Code: http.StatusForbidden, Err: wire.Refused(errors.New(refusal))}
	}
	return nil
}

// canisterName turns a canister's principal into its name, which is how messages and queries address it. Every other text stays as it is, and
// so does a principal that is itself a canister's name. settled is false where a newer state could give another answer for a principal.
func canisterName(m Machine, text string) (name string, settled bool) {
	if len(text) != principalLength {
		return text, true
	}
	principal, err := systemapi.ParsePrincipal(text)
	id, ok := systemapi.CanisterOf(principal)
	if err != nil || !ok {
		return text, true
	}
	name = text
	for _, c := range m.Status().Canisters {
		if c.Name == text {
			return text, true
		}
		if uint64(c.ID) == id {
			name = c.Name
		}
	}
	return name, false
}

// principalLength is the same for all canisters. Most names are told from a principal by it alone.
var principalLength = len(systemapi.PrincipalText(systemapi.Principal(1)))

// resolve is canisterName on the leader, as of everything that was acknowledged before: a new leader may not have applied all of that yet.
func resolve(ctx context.Context, rep Replica, text string) (string, error) {
	if name, settled := canisterName(rep.Machine(), text); settled {
		return name, nil
	}
	if err := rep.WaitLinearizable(ctx); err != nil {
		return "", err
	}
	name, _ := canisterName(rep.Machine(), text)
	return name, nil
}
