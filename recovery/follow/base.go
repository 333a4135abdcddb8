package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

const (
	// maxBaseAge is the longest time between two bases of a cluster that is not idle.
	maxBaseAge = 24 * time.Hour
	// baseCheckInterval is the time between two checks of the newest base, on which all later rounds depend.
	baseCheckInterval = time.Hour
	// maxBaseBackoff bounds the pause after a failed download. Each attempt costs the leader a checkpoint.
	maxBaseBackoff = 5 * time.Minute
)

// baseDownload is a backup that is being received. Its results are valid once done is closed. Both are nil if
// the newest base was checked, and needs no replacement.
type baseDownload struct {
	cancel   func()
	done     chan struct{}
	received *archive.Received
	err      error
	took     time.Duration

	// isForReplay is set if only the time of a restore asks for the base. saves is that time at the download's start.
	isForReplay bool
	saves       time.Duration
}

// backoff is a pause that doubles with each failure. The zero value is no pause.
type backoff struct {
	length time.Duration
	until  time.Time
}

func (b *backoff) isOver() bool { return !time.Now().Before(b.until) }

// fail begins the next pause, which has at least the given length.
func (b *backoff) fail(least time.Duration) {
	b.length = min(max(2*b.length, least), maxBaseBackoff)
	b.until = time.Now().Add(b.length)
}

// pauseOf returns the pause that follows a failure of d.
func (f *follower) pauseOf(d *baseDownload) *backoff {
	if d.isForReplay {
		return &f.replayPause
	}
	return &f.basePause
}

// startBase begins to download a base if one is due, or if the newest one turns out to be corrupt.
func (f *follower) startBase(ctx context.Context) {
	// Old files expire only with a later base, so a short limit needs frequent ones.
	maxAge := min(maxBaseAge, cmp.Or(f.Keep, maxBaseAge))
	if f.base != nil || !f.basePause.isOver() {
		return
	}
	d := &baseDownload{done: make(chan struct{}), saves: f.replay.estimate}
	var check func() error
	switch {
	case f.archive.NeedsBase(maxAge):
	case time.Since(f.baseChecked) >= baseCheckInterval:
		check = f.archive.BaseCheck()
	case f.isReplayTooLong() && f.replayPause.isOver():
		d.isForReplay = true
	default:
		return
	}

	ctx, d.cancel = context.WithCancel(ctx)
	f.base = d
	leader := f.leader
	go func() {
		defer close(d.done)
		defer d.cancel()
		if check != nil {
			err := check()
			if err == nil {
				return
			}
			f.Warn(fmt.Sprint("taking a new backup: ", err))
		}

		began := time.Now()
		d.received, d.err = f.receiveBase(ctx, leader, d.isForReplay)
		d.took = time.Since(began)
	}()
}

func (f *follower) receiveBase(ctx context.Context, leader *replica, isExtra bool) (*archive.Received, error) {
	client, err := f.Client(leader.address)
	if err != nil {
		return nil, err
	}
	ctx, progress, cancel := withStallTimeout(ctx, f.Timeout)
	defer cancel()
	var backup *node.Backup
	if isExtra {
		backup, err = client.ExtraBackup(ctx, leader.address)
	} else {
		backup, err = client.Backup(ctx, leader.address, false)
	}
	if err != nil {
		return nil, err
	}
	defer backup.Close()

	// Within one term, the backup is certainly of the log that the history has.
	now, err := f.status(ctx, leader.address)
	if err != nil {
		return nil, err
	}
	if !now.stillLeads(leader) || backup.Round < leader.Round {
		return nil, errors.New("the leader has changed")
	}
	return f.archive.Receive(progressReader{Reader: backup, progress: progress})
}

// progressReader calls progress before each read.
type progressReader struct {
	io.Reader
	progress func()
}

func (r progressReader) Read(b []byte) (int, error) {
	r.progress()
	return r.Reader.Read(b)
}

// finishBase adds a downloaded base to the history, once that has reached its round.
func (f *follower) finishBase() {
	d := f.base
	if d == nil {
		return
	}
	select {
	case <-d.done:
	default:
		return
	}
	if _, last := f.archive.History(); d.received != nil && d.received.Round > last.Round {
		return
	}

	f.base = nil
	path, err := "", d.err
	switch {
	case d.received == nil:
	case d.isForReplay && f.MaxReplay == 0:
		path, err = f.archive.AddExtraBase(d.received)
	default:
		path, err = f.archive.AddBase(d.received)
	}
	pause := f.pauseOf(d)
	if err != nil {
		pause.fail(f.Interval)
		f.Warn(fmt.Sprintf("a backup has failed, and is tried again in %v: %v", pause.length, err))
		if isDiskFull(err) && !d.isForReplay { // only a regular base lets old files expire
			f.removeExtraBases()
		}
		return
	}

	*pause = backoff{}
	isExtra := d.isForReplay && f.MaxReplay == 0
	if !isExtra {
		f.baseChecked = time.Now()
	}
	if d.received != nil {
		f.baseTook = d.took
		f.replay.shorten(d.saves, isExtra)
		f.OnBase(path, d.received)
	}
}

// dropBase abandons the download of a base.
func (f *follower) dropBase() {
	if f.base == nil {
		return
	}
	f.base.cancel()
	<-f.base.done
	if f.base.received != nil {
		f.base.received.Discard()
	}
	f.base = nil
}
