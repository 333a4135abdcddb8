package node

import (
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/plaintext"
)

// plainLimits writes NAME=NUMBER for changes of limits such as MemoryBytes=1GiB. Replicas agree on plain numbers; what is none is left to them
// to refuse.
func plainLimits(changes []byte) ([]byte, error) {
	text, err := plaintext.Decode(changes)
	if err != nil {
		return nil, bad("limits: %w", err)
	}
	return []byte(fsm.ExpandUnits(string(text))), nil
}
