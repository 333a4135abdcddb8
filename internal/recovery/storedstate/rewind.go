package storedstate

import (
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/recovery/pastcalls"
	"github.com/lockstep-raft/lockstep/internal/recovery/timeline"
)

// Position describes where a state lies among the rounds of its source. It is part of the JSON of `cluster restore`.
type Position struct {
	// Time is the leader's stamp on the state's round. It is zero if the log around that round was not read.
	Time time.Time `json:"time,omitzero"`
	// IsVerified reports whether the state's root equals the one that the cluster has recorded.
	IsVerified bool `json:"verified"`
	// LeftOut is the first later call of the same history, or nil.
	LeftOut *pastcalls.Call `json:"left_out,omitempty"`
}

// readArchive takes the state of Options.To from an archive.
func (f *finder) readArchive(dir string) error {
	past, err := f.openArchive(dir)
	if err != nil {
		return err
	}
	defer past.Close()

	newest := past.Timelines[len(past.Timelines)-1]
	if past.Archive.EndIsLost && f.To.IsZero() {
		return &corruptError{fmt.Sprintf("the newest rounds of %s are corrupt or missing; to go on without them, "+
			"ask for round %d", dir, newest.Last)}
	}
	t, round, err := timeline.Locate(past.Timelines, f.To)
	if err != nil {
		return err
	}
	f.Archived = newest.Span.Ended()
	return f.rebuild(past.Runner, t, round)
}

// rewind takes the state of Options.To from a stopped replica, with the help of Options.Backup if that is set.
// isFurthest reports whether no other replica has a longer log.
func (f *finder) rewind(replica string, isFurthest bool) error {
	if !f.needsLog() {
		return f.rewindToRound(replica)
	}
	past, err := f.openReplica(replica)
	if err != nil {
		return err
	}
	defer past.Close()

	t, round, err := timeline.Locate(past.Timelines, f.To)
	switch {
	case err != nil:
		return err
	case round < t.Last || f.To.Round > 0:
	case !isFurthest:
		return fmt.Errorf("the log of %s ends early, with round %d", replica, round)
	case t.Unread != nil:
		f.noteUnread(t)
	case f.To.IsTime():
		f.note("the log of %s ends before %v: if its cluster ran on, later writes are left out", replica, f.To)
	}

	f.EndsEarly = round == t.Last && t.EndsBefore(f.To) // EndsBefore reads the whole log
	if f.Backup != "" {
		f.replica = replica
		return f.rebuild(past.Runner, t, round)
	}
	if err := f.rescue(replica, round); err != nil {
		return err
	}
	return f.placeRescued(t)
}

// rewindToRound needs no timeline, and so also works with a log file that is corrupt after that round.
func (f *finder) rewindToRound(replica string) error {
	if err := f.rescue(replica, f.To.Round); err != nil {
		return err
	}
	past, err := f.openReplica(replica)
	if err != nil {
		f.Position = &Position{}
		return nil
	}
	defer past.Close()
	return f.placeRescued(past.Timelines[0])
}

// placeRescued is like place, but a root that differs is only noted: a cluster is rebuilt this way after a divergence.
func (f *finder) placeRescued(t *timeline.Timeline) error {
	err := f.place(t)
	mismatch, differs := errors.AsType[*timeline.MismatchError](err)
	if !differs {
		return err
	}
	if f.Differs == 0 {
		f.Differs = mismatch.Round
		f.note("%v", mismatch)
	}
	return nil
}

// rebuild makes the state after a round the result. A root that differs is an error.
func (f *finder) rebuild(runner *timeline.Runner, t *timeline.Timeline, round uint64) (err error) {
	if round == 0 {
		return fmt.Errorf("%s holds no round", t.Name)
	}
	state, err := runner.Nearest(t, round)
	if err != nil {
		return err
	}
	f.From = state.Name
	if state.Name == replay.FromEmpty {
		f.From = t.Name
	}

	if f.LogRounds = round - state.Round; f.LogRounds > 0 {
		if state, err = f.advance(runner, t, state, round); err != nil {
			return err
		}
	}
	f.Checkpoint = state.Checkpoint
	f.unpacked = t.Span != nil && f.LogRounds == 0
	return f.place(t)
}

func (f *finder) advance(runner *timeline.Runner, t *timeline.Timeline, from *timeline.Start,
	to uint64) (_ *timeline.Start, err error) {
	p, err := runner.Open(t, from)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	if err := p.Advance(f.ctx, to, nil); err != nil {
		return nil, err
	}

	view, err := p.View(f.ctx, fsm.NewestRound)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	return runner.Save(view)
}

// place sets the Position of the chosen state. It returns a *timeline.MismatchError if t has another root for it.
func (f *finder) place(t *timeline.Timeline) error {
	m, err := readManifest(f.Checkpoint)
	if err != nil {
		return err
	}

	// An archive's base is a leader's own state. Any other stored state may be that of a diverged replica.
	f.Position = &Position{IsVerified: t.Span != nil && f.LogRounds == 0}
	if m.Round < t.First || m.Round > t.Last {
		return nil
	}
	point, err := t.Point(m.Round)
	if err != nil {
		return err
	}
	f.voters = point.Voters
	f.Position.Time = point.Time.UTC()
	if f.Position.LeftOut, err = pastcalls.Next(t, f.Checkpoint); err != nil || point.Root == nil {
		return err
	}

	if f.Position.IsVerified = *point.Root == m.Root; !f.Position.IsVerified {
		return &timeline.MismatchError{Source: t.Name, Round: m.Round, Got: m.Root, Want: *point.Root}
	}
	return nil
}
