package systemapi

import (
	"crypto/sha256"

	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
)

// rootKey returns the key that verifies the cluster's certificates. Replicated outcomes depend on its bytes, so it is
// frozen with the rule set. Before that rule set it is empty.
func (h *Host) rootKey() []byte {
	if h.x.Env.ClusterRules < cyclesRules {
		return nil
	}
	return certificate.RootKey()
}

// subnet returns the principal of the cluster as a subnet, the self-authenticating one of the root key.
func (h *Host) subnet() []byte {
	if key := h.rootKey(); key != nil {
		const selfAuthenticating = 2
		sum := sha256.Sum224(key)
		return append(sum[:], selfAuthenticating)
	}
	return nil
}
