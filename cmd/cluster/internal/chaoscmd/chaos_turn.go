package chaoscmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// turnOptions are --until, --until-round, --then-seed and --then-calm. They stop a simulation at a chosen moment, or
// branch off there into a different continuation.
type turnOptions struct {
	until time.Duration
	round uint64
	seed  uint64
	calm  bool
}

func (t *turnOptions) register(c *cobra.Command) {
	f := c.Flags()
	f.DurationVar(&t.until, "until", 0,
		"stop the simulation at this virtual time and checkpoint each replica, for cluster inspect and diff")
	f.Uint64Var(&t.round, "until-round", 0,
		"stop the simulation when a replica has applied this `round`, and checkpoint each replica as --until does")
	f.Uint64Var(&t.seed, "then-seed", 0,
		"continue past the time of --until, and from then on generate delays, random numbers and the order of events "+
			"from this seed")
	f.BoolVar(&t.calm, "then-calm", false,
		"do not stop at --until, but end all faults and client load there, and check that the cluster recovers")
}

// check rejects invalid or ineffective flags. alone is true if a single simulated plan is run.
func (t *turnOptions) check(alone bool) error {
	switch {
	case t.round != 0 && (t.until != 0 || t.seed != 0 || t.calm):
		return errors.New("--until-round does not go with --until, --then-seed or --then-calm")
	case t.round != 0 && !alone:
		return errors.New("--until-round is for one simulated plan: --seed or --plan")
	case t.until == 0 && t.seed == 0 && !t.calm:
		return nil
	case t.until == 0:
		return errors.New("--then-seed and --then-calm need --until")
	case t.until < 0 || t.until > plan.MaxTime:
		return fmt.Errorf("--until %v: use a moment after the start, up to %v", t.until, plan.MaxTime)
	case !alone:
		return errors.New("--until is for one simulated plan: --seed or --plan")
	}
	return nil
}

// turn converts the flags to a sim.Turn, which says when the simulation stops or branches off. With --then-calm, the
// branch's seed defaults to 1.
func (t *turnOptions) turn() sim.Turn {
	turn := sim.Turn{At: t.until, Round: t.round, Seed: t.seed, Calm: t.calm}
	if t.calm && t.seed == 0 {
		turn.Seed = 1
	}
	return turn
}

// flags returns the options as command-line text.
func (t *turnOptions) flags() string {
	return turnFlags(sim.Turn{At: t.until, Round: t.round, Seed: t.seed, Calm: t.calm})
}

func turnFlags(t sim.Turn) string {
	text := ""
	if t.At != 0 {
		text += fmt.Sprintf(" --until %v", t.At)
	}
	if t.Round != 0 {
		text += fmt.Sprintf(" --until-round %d", t.Round)
	}
	if t.Seed != 0 {
		text += fmt.Sprintf(" --then-seed %d", t.Seed)
	}
	if t.Calm {
		text += " --then-calm"
	}
	return text
}

// stateWords describes the saved state of a replica.
func stateWords(s *sim.State) string {
	switch {
	case s.Path == "":
		return fmt.Sprintf("n%d has no checkpoint: it is down or has applied no round", s.Node)
	case s.Down:
		return fmt.Sprintf("%s  n%d is down: the newest checkpoint on its disk, of log entry %d", s.Path, s.Node,
			s.Index)
	}
	return fmt.Sprintf("%s  round %d", s.Path, s.Round)
}
