//go:build !cgo

package sim

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/memstore"
)

// auditControl does nothing: without cgo there are no live memories to audit.
type auditControl struct{ memstore.Tracking }

func (*auditControl) run(Machine, raft.FSM) (skipped string, err error) {
	return "this build has no engine", nil
}
