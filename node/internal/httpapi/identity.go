package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Every new cluster numbers its sessions from 1. A client that outlives its cluster could thus share a session with a
// client of the next one at that address, and get its stored result. The header wire.HeaderIdentity prevents that.

// markIdentity tells a client in which cluster it has opened a session.
func markIdentity(w http.ResponseWriter, rep Replica) {
	if identity := rep.Identity(); identity != (fsm.ClusterIdentity{}) {
		w.Header().Set(wire.HeaderIdentity, identity.String())
	}
}

// checkIdentity returns an error with the status 412 if a client wants another cluster. "" is any.
func checkIdentity(ctx context.Context, rep Replica, wanted string) error {
	if wanted == "" {
		return nil
	}

	// Until its bootstrap entry, a restored cluster has the identity of the backup.
	if err := rep.AwaitBootstrap(ctx); err != nil {
		return err
	}
	if rep.Identity().String() == wanted {
		return nil
	}

	// Only a refusal needs the newest state. A restarted leader may not have applied that entry again yet.
	if err := rep.WaitLinearizable(ctx); err != nil {
		return wire.Refused(err)
	}
	if own := rep.Identity().String(); own != wanted {
		return &wire.StatusError{Code: http.StatusPreconditionFailed, Err: fmt.Errorf("the request is for the cluster "+
			"%.40q (header %s), and this one is %s: open a new session", wanted, wire.HeaderIdentity, own)}
	}
	return nil
}
