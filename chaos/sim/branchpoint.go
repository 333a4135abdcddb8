package sim

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm"
)

// Turn describes a branch point: a moment at which a deterministic run stops, or continues differently than it
// otherwise would. Up to that moment, the run is byte for byte the same as without the Turn.
type Turn struct {
	// At is the virtual time since the start of the run; 0 means no branch point.
	At time.Duration
	// Seed reseeds all randomness from the branch point on: delays, random numbers and ordering. If it is 0, the run
	// stops there instead.
	Seed uint64
	// Calm ends all faults and the workload at the branch point. Afterwards, clients send only the messages that check
	// liveness.
	Calm bool
	// Round, in place of the fields above, stops the run once a replica has applied that round; 0 means no such stop.
	Round uint64

	// skipExplain skips the search for a violation's cause. skipProbe makes a Calm run omit even the messages that
	// check liveness. skipReplay skips the final replay of the log.
	skipExplain, skipProbe, skipReplay bool
}

// never is the delay of the branch point's timer in a run that has no branch point. The timer is created anyway,
// because runs must allocate identically to stay the same up to a branch point.
const never = 10_000 * time.Hour

// encode returns a fixed-length encoding, so that the child allocates the same for every Turn.
func (t Turn) encode() string {
	digit := map[bool]int{true: 1}
	return fmt.Sprintf("%016x %016x %016x %d %d %d %d", uint64(t.At), t.Seed, t.Round,
		digit[t.Calm], digit[t.skipExplain], digit[t.skipProbe], digit[t.skipReplay])
}

func decodeTurn(text string) (t Turn, err error) {
	var calm, brief, still, unreplayed int
	_, err = fmt.Sscanf(text, "%x %x %x %d %d %d %d", &t.At, &t.Seed, &t.Round, &calm, &brief, &still, &unreplayed)
	t.Calm, t.skipExplain, t.skipProbe, t.skipReplay = calm == 1, brief == 1, still == 1, unreplayed == 1
	return t, err
}

// scheduleTurn starts the timer for the run's branch point. When the timer fires, the callback end is called if the run
// is to stop there. Otherwise the run's randomness is reseeded and, for Turn.Calm, faults and clients stop.
func (c *cluster) scheduleTurn(end func()) {
	c.end = end
	at := c.opts.Turn.At
	if at == 0 {
		at = never
	}
	time.AfterFunc(at, func() {
		t := c.opts.Turn
		if t.Seed == 0 {
			c.halted.Store(true)
			end()
			return
		}
		branchSeed.Store(t.Seed)
		perturbRuntime(t.Seed)
		if t.Calm {
			c.calmOnce.Do(func() { close(c.calm) })
		}
	})
}

// stopAtRound ends the run if a replica has applied the round of its Turn. It leaves time for the invariants to be
// checked after that round.
func (c *cluster) stopAtRound(applied fsm.RoundNumber) {
	if round := c.opts.Turn.Round; round != 0 && uint64(applied) >= round && !c.halted.Swap(true) {
		time.AfterFunc(2*sampleEvery, c.end)
	}
}

// isCalm reports whether faults and clients have been told to stop.
func (c *cluster) isCalm() bool { return isClosed(c.calm) }

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// branchSeed is the seed of the branch that the run has taken, or 0 before the branch point.
var branchSeed atomic.Uint64

// branchSource is a seeded random source that is reseeded at the run's branch point.
type branchSource struct {
	*rand.PCG
	seed uint64
}

func newBranchSource(seed, stream uint64) *branchSource {
	return &branchSource{rand.NewPCG(seed, stream), branchSeed.Load()}
}

// Uint64 implements rand.Source.
func (s *branchSource) Uint64() uint64 {
	if turn := branchSeed.Load(); turn != s.seed {
		s.seed = turn
		s.Seed(s.PCG.Uint64(), turn)
	}
	return s.PCG.Uint64()
}

// perturbRuntime perturbs the random numbers that the Go runtime and raft use for map order, select and timeouts, by
// consuming a seed-dependent number of them.
func perturbRuntime(seed uint64) {
	const most = 1 << 12
	rng := rand.NewPCG(seed, 0x7475726e)
	for range 1 + rng.Uint64()%most {
		_ = rand.Uint64()
	}
	ready := make(chan struct{})
	close(ready)
	for range 1 + rng.Uint64()%most {
		select {
		case <-ready:
		case <-ready:
		}
	}
}

// State describes the saved state of a replica after a run stopped at its Turn. The state is a checkpoint in a
// subdirectory of Job.States that is named after the replica.
type State struct {
	Node         int
	Round, Index uint64
	// Down is set if the replica was not running; the checkpoint is then the newest on its disk.
	Down bool
	// Path is the checkpoint's directory, or "" if the replica had no state to save.
	Path string
}

// statesFolder is the subdirectory in which a child process saves the replicas' states.
const statesFolder = "states"

// saveStates saves the state of each replica as a checkpoint. For a replica that is down, it copies the newest
// checkpoint on its disk, if any.
func (c *cluster) saveStates() ([]State, error) {
	kept, err := c.members.listCheckpoints()
	if err != nil {
		return nil, err
	}
	found := make([]*capturedState, len(c.members))
	for i, m := range c.members { // all at the same moment
		if inc := m.current(); inc != nil {
			found[i] = inc.captureState(c.opts.Turn.Round)
		}
	}
	states := make([]State, len(found))
	for i, cs := range found {
		s := &states[i]
		s.Node, s.Down = i+1, cs == nil
		if cs == nil {
			if cs = newestCheckpoint(kept, s.Node); cs == nil {
				continue
			}
		}
		dir := filepath.Join(statesFolder, string(ground.ServerID(s.Node)))
		if s.Down {
			s.Path = filepath.Join(dir, filepath.Base(cs.path))
			err = os.CopyFS(s.Path, os.DirFS(cs.path))
		} else {
			s.Path, err = replay.WriteView(cs.view, dir, cs.index)
		}
		if err != nil {
			return nil, fmt.Errorf("write the state of replica %d: %w", s.Node, err)
		}
		s.Round, s.Index = uint64(cs.round), cs.index
	}
	return states, nil
}

func newestCheckpoint(kept map[uint64][]*capturedState, node int) (found *capturedState) {
	for _, index := range slices.Sorted(maps.Keys(kept)) {
		for _, cs := range kept[index] {
			if cs.node == node {
				found = cs
			}
		}
	}
	return found
}

// copyStates copies the saved states from the child's directory into Job.States, if that is set.
func (o *Outcome) copyStates(from string) error {
	if o.States == "" {
		return nil
	}
	for i := range o.Result.States {
		s := &o.Result.States[i]
		if s.Path == "" {
			continue
		}
		rest, err := filepath.Rel(statesFolder, s.Path)
		if err != nil {
			return err
		}
		to := filepath.Join(o.States, rest)
		if err := os.CopyFS(to, os.DirFS(filepath.Join(from, s.Path))); err != nil {
			return errors.Join(errors.New("keep the replicas' states"), err)
		}
		s.Path = to
	}
	return nil
}

// stoppedVerdict returns the verdict of a run that stopped at its Turn: undecided, unless there was a violation.
func (t Turn) stoppedVerdict(v check.Verdict) check.Verdict {
	if v.Judgement == verdict.Violation {
		return v
	}
	v.Judgement, v.Untested = verdict.Undecided, false
	moment := t.At.String()
	if t.Round != 0 {
		moment = fmt.Sprint("round ", t.Round)
	}
	v.Sentence = fmt.Sprintf("UNDECIDED: the run was stopped at %s, as requested. Nothing was wrong by then: %d "+
		"rounds, %d answered calls.", moment, v.Totals.Rounds, v.Totals.OK)
	return v
}
