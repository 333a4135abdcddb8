package follow

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// giveUpAfter is how long a writer retries while it is refused, or gets an invalid round. That is enough to rotate a
// token, and much less than the time for which replicas hold their logs.
const giveUpAfter = 30 * time.Second

// ErrBehind is matched by an error of Run if the last poll has failed.
var ErrBehind = errors.New("the archive may lack the last rounds")

// errNewerRules means that the cluster's rounds may have parts that this program does not know.
var errNewerRules = errors.New("the cluster has a newer rule set than this writer")

// isDenied reports whether a replica has refused the token.
func isDenied(err error) bool {
	failed, ok := errors.AsType[*node.CallError](err)
	return ok && (failed.Code == http.StatusUnauthorized || failed.Code == http.StatusForbidden)
}

func explainDenial(err error) error {
	return fmt.Errorf("the cluster refuses this writer, which needs a token with the role backup or write: %w", err)
}

// checkAccess asks the leader for an empty part of its log. A token may be good for the status, and not for the log.
func (f *follower) checkAccess(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	client, err := f.Client(f.leader.address)
	if err != nil {
		return err
	}
	return client.Rounds(ctx, f.leader.address, math.MaxInt64, func(uint64, []byte) error { return nil })
}

// checkRules returns an error unless this program knows the leader's rule set.
func (f *follower) checkRules() error {
	if f.leader.Rules > uint64(fsm.NewestRules) {
		return fmt.Errorf("%w (%d, not %d)", errNewerRules, f.leader.Rules, fsm.NewestRules)
	}
	return nil
}

// reasonToExit takes the result of a poll, and returns an error if more polls cannot help.
func (f *follower) reasonToExit(err error) error {
	switch {
	case err == nil:
		f.stuckSince = time.Time{}
		return nil
	case errors.Is(err, errNewerRules), snapshot.IsOtherVersion(err):
		return fmt.Errorf("%w. Upgrade the writer: replicas hold their logs for five minutes after its last start", err)
	case isDenied(err):
		err = explainDenial(err)
	case !errors.Is(err, fsm.ErrBadRound):
		return nil
	}

	if f.stuckSince.IsZero() {
		f.stuckSince = time.Now()
	}
	if time.Since(f.stuckSince) < giveUpAfter {
		return nil
	}
	return err
}
