package follow

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

// discontinuity is a reason why the current history cannot continue.
type discontinuity string

func (d discontinuity) Error() string { return string(d) }

const (
	errOtherCluster discontinuity = "another cluster answers now. The old one's last state stays until you remove it"
	errCompacted    discontinuity = "no replica can send the next rounds any more, which leaves a gap"
	errRewritten    discontinuity = "the cluster has lost or changed rounds that it had committed"
	errUnconfirmed  discontinuity = "the cluster has no record of that round's root"
)

// These are the results of appendFromAny if no replica has sent the rounds.
var (
	errNoneHasRounds     = errors.New("no replica has the next rounds")
	errSomeMayHaveRounds = errors.New("a replica is behind, or has not answered")
)

// maxAttempts bounds the wait for a follower before a gap is accepted. The gap grows meanwhile.
const maxAttempts = 5

// extend appends the rounds up to a mark to the current history.
func (f *follower) extend(ctx context.Context, to archive.Mark) error {
	_, last := f.archive.History()
	switch {
	case to.Identity != last.Identity:
		return errOtherCluster
	case to.Round == last.Round && to.Root == last.Root:
		if err := f.checkAccess(ctx); err != nil {
			return err
		}
		return f.archive.Append(to, func(func(archive.Record) error) error { return nil })
	case to.Round <= last.Round:
		return errRewritten
	}

	reason := f.appendFrom(ctx, f.leader, to)
	if !lacksPast(reason) {
		return reason
	}

	// A leader that has joined recently has a shorter log than its followers. They may need a moment to reach the mark.
	for attempt := 1; ; attempt++ {
		err := f.appendFromAny(ctx, to)
		switch {
		case err == errNoneHasRounds, err == errSomeMayHaveRounds && attempt == maxAttempts:
			return reason
		case err != errSomeMayHaveRounds:
			return err
		case !ctxwait.Sleep(ctx, f.Interval):
			return ctx.Err()
		}
	}
}

// lacksPast reports whether an error means that a replica's records do not reach back to the last mark.
func lacksPast(err error) bool { return err == errCompacted || err == errUnconfirmed }

func (f *follower) appendFrom(ctx context.Context, r *replica, to archive.Mark) error {
	return f.archive.Append(to, func(add func(archive.Record) error) error {
		return f.download(ctx, r.address, to, add)
	})
}

// appendFromAny tries each replica once.
func (f *follower) appendFromAny(ctx context.Context, to archive.Mark) error {
	replicas, err := f.survey(ctx)
	if err != nil {
		return err
	}

	outcome := errNoneHasRounds
	if len(replicas) < len(f.knownAddresses()) {
		outcome = errSomeMayHaveRounds
	}
	for _, r := range replicas {
		hasApplied := r.State == node.StateRunning && r.Identity == f.leader.Identity && r.Index >= to.Index
		if !hasApplied {
			outcome = errSomeMayHaveRounds
			continue
		}

		// A follower that disagrees with the archive may have diverged, and so proves no loss.
		err := f.appendFrom(ctx, r, to)
		if isLocal := errors.As(err, new(*fs.PathError)); err == nil || isLocal {
			return err
		}
		if !lacksPast(err) {
			outcome = errSomeMayHaveRounds
		}
	}
	return outcome
}

// download passes the rounds between the last mark and another to add. The replica must have applied them.
func (f *follower) download(ctx context.Context, address string, to archive.Mark,
	add func(archive.Record) error) error {
	client, err := f.Client(address)
	if err != nil {
		return err
	}
	receiving, progress, cancel := withStallTimeout(ctx, f.Timeout)
	defer cancel()

	_, last := f.archive.History()
	isConfirmed := false
	b := &backlog{add: add, last: last, to: to, reached: last.Round}
	b.confirm = func() (err error) {
		if !isConfirmed { // a new leader may attest an older round
			err = confirmRoot(ctx, client, address, last)
			isConfirmed = err == nil
		}
		return err
	}

	err = client.Rounds(receiving, address, last.Index, func(index uint64, data []byte) error {
		progress()
		if index > to.Index { // it may never be committed
			return nil
		}
		round, err := fsm.DecodeRound(data)
		if err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}

		if uint64(round.Attested.Round) == last.Round {
			if round.Attested.Root != last.Root {
				return errRewritten
			}
			isConfirmed = true
		}
		return b.receive(index, data, round)
	})

	switch {
	case errors.Is(err, node.ErrCompacted):
		return errCompacted
	case errors.As(err, new(discontinuity)):
		return err
	case err != nil:
		_ = b.mark() // if that fails too, the next poll fetches these rounds again
		return err
	case b.reached != to.Round:
		return errRewritten
	}
	return b.finish()
}

// confirmRoot returns an error unless a replica has had the root of a mark.
func confirmRoot(ctx context.Context, client *node.Client, address string, mark archive.Mark) error {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	report, err := client.Roots(ctx, address, mark.Round, 1)
	switch {
	case err != nil:
		return err
	case len(report.Roots) == 0 || report.Roots[0].Round != mark.Round:
		return errUnconfirmed
	case report.Roots[0].Root != mark.Root.String():
		return errRewritten
	}
	return nil
}

// withStallTimeout returns a context that ends once progress has not been called for the given time.
func withStallTimeout(parent context.Context, timeout time.Duration) (_ context.Context, progress, cancel func()) {
	ctx, end := context.WithCancelCause(parent)
	timer := time.AfterFunc(timeout, func() { end(fmt.Errorf("the replica has sent nothing for %v", timeout)) })
	progress = func() { timer.Reset(timeout) }
	return ctx, progress, func() {
		timer.Stop()
		end(nil)
	}
}
