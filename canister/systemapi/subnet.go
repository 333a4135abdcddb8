package systemapi

import (
	"crypto/sha256"

	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
)

// rootKey returns the public key that verifies the cluster's certificates, or nil before rule set cyclesRules.
// Canisters can read the key, so replicated outcomes depend on it, and only a new rule set may change it.
func (h *Host) rootKey() []byte {
	if h.x.Env.ClusterRules < cyclesRules {
		return nil
	}
	return certificate.RootKey()
}

// subnet returns the cluster's subnet ID: the self-authenticating principal derived from the root key. It returns nil
// if there is no root key.
func (h *Host) subnet() []byte {
	if key := h.rootKey(); key != nil {
		const selfAuthenticating = 2
		sum := sha256.Sum224(key)
		return append(sum[:], selfAuthenticating)
	}
	return nil
}

// nodeCount implements ic0.subnet_self_node_count. The cluster's members are not part of the replicated state, so it
// reports the size of an ordinary subnet of the Internet Computer.
func nodeCount(*Host, []uint64) (uint64, error) { return 13, nil }
