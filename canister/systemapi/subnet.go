package systemapi

import (
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// rootKey returns the key that verifies the cluster's certificates. Replicated outcomes depend on its bytes, so it is
// frozen with the rule set. Before that rule set it is empty.
func (h *Host) rootKey() []byte {
	if h.x.Env.ClusterRules < cyclesRules {
		return nil
	}
	return certificate.RootKey()
}

// subnet returns the principal of the cluster as a subnet, which derives from the root key.
func (h *Host) subnet() []byte {
	if key := h.rootKey(); key != nil {
		return envelope.Principal(key)
	}
	return nil
}
