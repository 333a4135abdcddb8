package follow

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

// Config configures Run. Keep, MaxReplay and Metrics are optional.
type Config struct {
	// Addresses returns client addresses of the cluster. It is called for each search of the leader.
	Addresses func() []string
	// Client returns a client that knows only the given address. It is called concurrently, and for every request.
	Client func(address string) (*node.Client, error)

	// ID tells this writer from the cluster's other writers. It should stay the same after a restart.
	ID uint32
	// Interval is the time between two polls.
	Interval time.Duration
	// Timeout bounds the wait for the first leader, and a stall of any download.
	Timeout time.Duration
	// Keep is how far back the archive must reach. 0 deletes nothing.
	Keep time.Duration
	// MaxReplay is the time of replaying after which a regular base is due. With 0, such bases are extra ones.
	MaxReplay time.Duration

	// Metrics is updated after each poll.
	Metrics *Metrics
	// OnBase reports a new base, and Inform other progress. Warn is called from several goroutines.
	OnBase       func(path string, base *archive.Received)
	Inform, Warn func(text string)
}

// reminderInterval is the time between two warnings of a lasting failure, and the longest between two prunings.
const reminderInterval = time.Minute

// follower holds the state of Run.
type follower struct {
	cluster
	archive *archive.Writer

	// base is the running download, or nil.
	base *baseDownload
	// basePause delays all bases after a regular one has failed.
	basePause backoff
	// replayPause delays only the bases that shorten a restore.
	replayPause backoff
	// baseChecked is when the newest regular base was last known to be valid. baseTook is the length of the last download.
	baseChecked time.Time
	baseTook    time.Duration
	replay      replayTime
	// holds has the newest request for renewHolds.
	holds chan holdRequest

	// isCurrent reports whether the last poll has succeeded. warned is the time of the last warning since one did.
	isCurrent bool
	warned    time.Time
	// stuckSince is the time of the first refusal or invalid round since a poll has succeeded, or zero.
	stuckSince time.Time
	// clocksWarned is the time of the last warning from checkClocks.
	clocksWarned time.Time
	// agreedTime is a time that both this machine's clock and a leader's have reached, or nil before any poll.
	agreedTime atomic.Pointer[time.Time]
}

func newFollower(w *archive.Writer, c *Config) *follower {
	f := &follower{Config: c, archive: w, holds: make(chan holdRequest, 1)}
	f.replay.round, _ = w.NewestBase()
	return f
}

// Run writes the cluster's rounds to w until ctx ends, and then once more. It fails if no leader answers at the start,
// or if it ends before the history has a base. It fails with ErrBehind if its last poll does, and ends early if the
// cluster keeps refusing it or has rounds that it cannot read.
func Run(ctx context.Context, w *archive.Writer, c Config) error {
	f := newFollower(w, &c)
	f.publish()
	if w.Corruption != nil {
		c.Warn(fmt.Sprint("continuing after the last valid round: ", w.Corruption))
	}
	if err := f.awaitLeader(ctx); err != nil {
		return err
	}

	var background sync.WaitGroup
	defer background.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	f.holdLog()
	background.Go(func() { f.renewHolds(ctx) })
	if c.Keep > 0 {
		background.Go(func() { f.prune(ctx) })
	}

	// The signal to stop does not cancel a download, which may yet finish during the last poll.
	lasting := context.WithoutCancel(ctx)
	defer f.dropBase()
	for next := time.Now(); ctxwait.Sleep(ctx, time.Until(next)); {
		next = time.Now().Add(c.Interval)
		err := f.poll(ctx)
		if ctx.Err() != nil {
			break
		}
		if reason := f.reasonToExit(err); reason != nil {
			f.holdLogNow(ctx) // for the writer that replaces this one
			return fmt.Errorf("%w: %w", ErrBehind, reason)
		}
		f.holdLog()
		f.publish()
		f.report(err)
		if err == nil {
			f.startBase(lasting)
		}
	}

	if err := f.poll(lasting); err != nil {
		f.Inform("stopped; " + f.extent())
		return fmt.Errorf("%w: %w", ErrBehind, err)
	}
	if !w.HasBase() {
		return errors.New("stopped before a backup was complete, so the newest rounds cannot be restored")
	}
	f.Inform("stopped; " + f.extent())
	return nil
}

// awaitLeader waits for the first leader, so that a wrong address or token is an error and not an endless warning.
func (f *follower) awaitLeader(ctx context.Context) error {
	for deadline := time.Now().Add(f.Timeout); ; {
		_, err := f.position(ctx)
		if err == nil {
			err = f.checkAccess(ctx)
		}
		if isDenied(err) {
			return explainDenial(err)
		}
		if err == nil || time.Now().After(deadline) {
			return err
		}

		f.report(err)
		if !ctxwait.Sleep(ctx, f.Interval) {
			return err
		}
	}
}

// poll brings the archive up to the leader's applied round.
func (f *follower) poll(ctx context.Context) error {
	defer f.finishBase()
	err := f.catchUp(ctx)
	if isDiskFull(err) && f.makeRoom() {
		err = f.catchUp(ctx)
	}
	return err
}

func (f *follower) catchUp(ctx context.Context) error {
	mark, err := f.position(ctx)
	if err != nil {
		return err
	}
	if err := f.checkRules(); err != nil {
		return err
	}

	// The uptime comes from a monotonic clock, so a jump cannot expire files even if both share a machine.
	leaderTime := f.leader.Started.Add(time.Duration(f.leader.Uptime * float64(time.Second)))
	f.agreedTime.Store(new(time.Unix(0, min(mark.Time, leaderTime.UnixNano()))))

	folder, last := f.archive.History()
	if folder == "" {
		return f.begin(mark)
	}
	reason := f.extend(ctx, mark)
	if reason == nil {
		f.replay.add(f.leader)
		f.checkClocks(last)
	}
	if !errors.As(reason, new(discontinuity)) && !errors.Is(reason, archive.ErrRemoved) {
		return reason
	}
	return f.beginAfterBreak(ctx, mark, reason)
}

// begin starts a history at the leader's position.
func (f *follower) begin(mark archive.Mark) error {
	if err := f.archive.Begin(mark); err != nil {
		return err
	}
	f.replay = replayTime{round: mark.Round, leader: f.leader}
	return nil
}

// beginAfterBreak ends the current history for a reason, and begins another at mark or later.
func (f *follower) beginAfterBreak(ctx context.Context, mark archive.Mark, reason error) (err error) {
	folder, last := f.archive.History()
	if reason == errRewritten {
		if err := f.archive.Abandon(); err != nil {
			return err
		}
	}

	// The wait for followers may have lasted longer than a busy leader keeps its log. This also fails if ctx has ended,
	// which may be why no follower has answered.
	if lacksPast(reason) {
		if mark, err = f.position(ctx); err != nil {
			return err
		}
	}

	f.finishBase()
	f.dropBase()
	f.basePause = backoff{}
	if err := f.begin(mark); err != nil {
		return err
	}
	f.Warn(fmt.Sprintf("%s ends with round %d at %s: %v. A new history begins after round %d", folder, last.Round,
		moment.Format(time.Unix(0, last.Time)), reason, mark.Round))
	return nil
}

// checkClocks warns if the newest round's stamp does not lie between the previous mark and now. The user would otherwise
// learn of that only from a refused restore.
func (f *follower) checkClocks(previous archive.Mark) {
	_, last := f.archive.History()
	stamp := time.Unix(0, last.Stamp)
	off := max(time.Until(stamp), time.Unix(0, previous.Time).Sub(stamp))
	if last.Round == previous.Round || off <= archive.ClockSlack || time.Since(f.clocksWarned) < reminderInterval {
		return
	}

	f.clocksWarned = time.Now()
	f.Warn(fmt.Sprintf("the time of round %d is %v off this machine's clock: the clocks differ, or rounds are slow. "+
		"A restore to such a time may be refused, and then needs a round", last.Round, off.Round(time.Second)))
}

// report tells the user when polls begin to fail or to succeed.
func (f *follower) report(err error) {
	switch {
	case err == nil && !f.isCurrent:
		f.warned = time.Time{}
		f.Inform("following the cluster; " + f.extent())
	case err != nil && time.Since(f.warned) >= reminderInterval:
		f.warned = time.Now()
		f.Warn(fmt.Sprint("cannot archive new rounds, and will keep trying: ", err))
	}
	f.isCurrent = err == nil
}

func (f *follower) extent() string {
	folder, last := f.archive.History()
	if !f.archive.HasBase() {
		return folder + " can be restored once it has a backup"
	}
	return fmt.Sprintf("%s reaches round %d at %s", folder, last.Round, moment.Format(time.Unix(0, last.Time)))
}

// prune deletes expired files until ctx ends. It goes on while the disk is full, but not while the cluster is down.
func (f *follower) prune(ctx context.Context) {
	for pause := f.Interval; ctxwait.Sleep(ctx, pause); pause = max(f.Interval, min(f.Keep/4, reminderInterval)) {
		if now := f.agreedTime.Load(); now != nil {
			if err := f.archive.Prune(*now, f.Keep); err != nil {
				f.Warn(fmt.Sprint("cannot delete all expired files: ", err))
			}
		}
	}
}
