package offline

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

// checkArchive replays every span of an archive, or only the span of --to.
func (o *replayOptions) checkArchive(c *cobra.Command, past *storedstate.Past) error {
	// As for a replica's log, a moment beyond the end is undecided.
	reaches := func(t *timeline.Timeline) bool { return !t.EndsBefore(o.to) }
	if !slices.ContainsFunc(past.Timelines, reaches) {
		newest := past.Timelines[len(past.Timelines)-1]
		return o.checkSpan(c, past.Runner, newest, newest.Last)
	}

	if !o.to.IsZero() {
		t, round, err := timeline.Locate(past.Timelines, o.to)
		if err != nil {
			return err
		}
		return o.checkSpan(c, past.Runner, t, round)
	}

	for _, t := range past.Timelines {
		if err := o.checkSpan(c, past.Runner, t, t.Last); err != nil {
			return err
		}
	}
	return nil
}

// checkSpan replays a span from its first backup, and prints the result.
func (o *replayOptions) checkSpan(c *cobra.Command, runner *timeline.Runner, t *timeline.Timeline, to uint64) error {
	began := time.Now()
	p, err := runner.OpenAt(c.Context(), t, t.First)
	if err != nil {
		return err
	}
	defer p.Close()

	r := replay.Report{From: t.Span.Bases[0].Path, FromRound: p.Latest().Round}
	bases := t.Span.Bases[1:]
	err = p.Advance(c.Context(), to, func(round *fsm.Round, result *fsm.RoundResult) error {
		r.Rounds++
		r.Messages += uint64(len(round.Messages))
		if len(bases) == 0 || bases[0].Round > p.Round() {
			return nil
		}

		base, err := runner.OpenBase(bases[0])
		if err != nil {
			return err
		}
		bases = bases[1:]
		err = p.Compare(fsm.Attestation{Round: fsm.RoundNumber(base.Round), Root: base.Root})
		if err == nil {
			r.Checkpoints = append(r.Checkpoints,
				replay.CheckpointReport{Path: base.Name, Round: result.Round, Index: base.Index, Compared: true})
		}
		return errors.Join(err, os.RemoveAll(base.Checkpoint))
	})

	if m, differs := errors.AsType[*timeline.MismatchError](err); differs {
		r.Finding = &replay.Finding{Round: fsm.RoundNumber(m.Round), Since: fsm.RoundNumber(m.Confirmed),
			Got: replay.Root(m.Got), Want: replay.Root(m.Want), Says: fmt.Sprint("recorded in ", t.Name)}
	} else if err != nil {
		return err
	}
	r.Round = p.Latest().Round
	r.Root = replay.Root(p.Latest().Root)
	r.Index = p.Status().Index
	r.Attested = p.Compared
	r.LastAttested = fsm.RoundNumber(p.Confirmed)
	r.Elapsed = time.Since(began)
	return o.conclude(c, t.Name, &r, t.EndsBefore(o.to))
}
