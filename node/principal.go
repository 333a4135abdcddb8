package node

import (
	"context"

	"github.com/lockstep-raft/lockstep/canister/systemapi"
)

// canisterName turns a canister's principal into its name, which is how messages and queries address it. Every other text stays as it is, and
// so does a principal that is itself a canister's name. settled is false where a newer state could give another answer for a principal.
func canisterName(m apiMachine, text string) (name string, settled bool) {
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
