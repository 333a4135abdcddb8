package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/lockstep-raft/lockstep/internal/recovery/archive"
	"github.com/lockstep-raft/lockstep/node"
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

// startBase begins to download a base if one is due, or if the newest one turns out to be corrupt.
func (f *follower) startBase(ctx context.Context) {
	// Old files expire only with a later base, so a short limit needs frequent ones.
	maxAge := min(maxBaseAge, cmp.Or(f.Keep, maxBaseAge))
	if f.base != nil || time.Now().Before(f.nextBase) {
		return
	}
	d := &baseDownload{done: make(chan struct{}), saves: f.replay.estimate}
	var check func() error
	switch {
	case f.archive.NeedsBase(maxAge):
	case time.Since(f.baseChecked) >= baseCheckInterval:
		check = f.archive.BaseCheck()
	case f.isReplayTooLong():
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
	if err != nil {
		f.baseBackoff = min(max(2*f.baseBackoff, f.Interval), maxBaseBackoff)
		f.nextBase = time.Now().Add(f.baseBackoff)
		f.Warn(fmt.Sprintf("a backup has failed, and is tried again in %v: %v", f.baseBackoff, err))
		return
	}

	f.baseBackoff = 0
	if !d.isForReplay || f.MaxReplay > 0 {
		f.baseChecked = time.Now()
	}
	if d.received != nil {
		f.baseTook = d.took
		f.replay.estimate -= d.saves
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
