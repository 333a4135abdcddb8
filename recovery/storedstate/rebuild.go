package storedstate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/pastcalls"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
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
	if f.Skims && !f.To.IsTime() { // a time needs the stamps of all rounds
		if err := f.restore(dir, true); !errors.Is(err, archive.ErrCorrupt) {
			return err
		}
		f.Found = Found{} // only a whole reading shows how far the valid rounds reach
	}
	return f.restore(dir, false)
}

func (f *finder) restore(dir string, skims bool) error {
	past, err := f.openArchive(dir, skims)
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
	f.Omits.Unread = past.Archive.MayHaveNewer
	f.Archived = newest.Span.Ended()
	return f.rebuild(past.Runner, t, round)
}

// readLog takes the state of Options.To from a stopped replica, with the help of Options.Backup if that is set.
// isFurthest reports whether no other replica has a longer log.
func (f *finder) readLog(replica string, isFurthest bool) error {
	if !f.needsLog() {
		return f.rescue(replica)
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
	past.Runner.Rescues = f.Backup == ""
	return f.rebuild(past.Runner, t, round)
}

// rescue takes a round or the newest state from whatever can be read of a stopped replica.
func (f *finder) rescue(replica string) error {
	s, err := timeline.Salvage(replica, f.To.Round)
	if err != nil {
		return err
	}
	defer s.Close()
	runner := &timeline.Runner{Scratch: f.Scratch, Rescues: true, Progress: f.Progress}
	defer runner.Close()

	notes := len(f.Notes)
	if err := f.rebuild(runner, s.Timeline, s.Round); err != nil {
		return err
	}
	if s.Lost != "" {
		f.Notes = slices.Insert(f.Notes, notes, "not included: "+s.Lost)
		f.Corrupt = true
		f.damaged[replica] = true
	}
	if s.IsPartial && f.Position != nil {
		f.Position = &Position{}
	}
	return nil
}

// rebuild makes the state after a round the result.
func (f *finder) rebuild(runner *timeline.Runner, t *timeline.Timeline, round uint64) error {
	if round == 0 {
		return fmt.Errorf("%s holds no round", t.Name)
	}
	b, err := runner.Rebuild(f.ctx, t, round)
	if err != nil {
		return err
	}

	f.Checkpoint, f.From = b.State.Checkpoint, b.From.Name
	if f.From == timeline.FromEmpty {
		f.From = t.Name
	}
	f.LogRounds = round - b.From.Round
	f.voters = b.Voters
	f.unpacked = t.Span != nil && f.LogRounds == 0
	if runner.Rescues {
		f.noteRescue(b)
	}

	if t.Span == nil && !f.rewinds() { // nothing follows the end of a log
		return nil
	}
	f.Position = &Position{Time: b.Time.UTC(), IsVerified: b.IsVerified}
	f.Position.LeftOut, err = pastcalls.Next(t, f.Checkpoint)
	return err
}

// noteRescue notes the faults that a rescue has passed over.
func (f *finder) noteRescue(b timeline.Rebuilt) {
	if b.Corruption != nil {
		f.noteCorrupt("used the log in place of a checkpoint: %v", b.Corruption)
	}
	if b.Mismatch == nil {
		return
	}

	f.Differs = b.Mismatch.Round
	if f.Differs == b.State.Round {
		f.note("%v", b.Mismatch)
	} else {
		f.note("recomputed: the results from round %d on, which differ from those that the cluster had", f.Differs)
	}
}
