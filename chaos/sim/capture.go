package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
)

// statesKept is the number of recent states that each replica keeps, so that diverged replicas can be compared at the
// same round even if one is ahead.
const statesKept = 64

// capturedState is a replica's state or checkpoint, captured at a violation.
type capturedState struct {
	label string
	node  int
	// view is a read-only view of the replica's state after round. If a checkpoint was captured instead, view is nil.
	// path is the directory of the checkpoint, or of the view once write has saved it.
	view  *fsm.StateView
	round fsm.RoundNumber
	path  string
	// index is the log index that the state or checkpoint claims to correspond to.
	index uint64
}

// startCapture starts to capture the evidence for the run's first violation, and ignores later ones. It needs a new
// goroutine: the caller is recording an event, and may hold a replica's locks.
func (ex *explainer) startCapture(v *check.Violation) {
	ex.captureOnce.Do(func() { ex.capturing.Go(func() { ex.captureStates(v) }) })
}

// awaitCapture waits for the goroutine of startCapture, if there is one.
func (ex *explainer) awaitCapture() { ex.capturing.Wait() }

// captureFailedAudits adds the last states of replicas that a failed audit stopped before captureStates could capture
// them.
func (ex *explainer) captureFailedAudits() {
	for _, state := range ex.memory.states() {
		held := slices.ContainsFunc(ex.captured, func(cs *capturedState) bool {
			return cs.node == state.node && cs.view != nil
		})
		if !held {
			ex.captured = append(ex.captured, state)
		}
	}
}

// captureStates captures the evidence for a violation: each running replica's state after the violation's round, or
// else its newest state, and any checkpoint that the violation concerns.
func (ex *explainer) captureStates(v *check.Violation) {
	for _, m := range ex.members {
		inc := m.current()
		if inc == nil {
			continue
		}
		if cs := inc.captureState(v.Round); cs != nil {
			if e := evidenceOf(v, m.number); e != nil && e.Kind != history.Published {
				cs.index = max(cs.index, e.Index) // the state may claim an index past its last entry
			}
			ex.captured = append(ex.captured, cs)
		}
		if e := evidenceOf(v, m.number); e != nil && e.Kind == history.Published {
			if cs, err := inc.captureCheckpoint(e, ex.dir); err == nil && cs != nil { // skip a deleted checkpoint
				ex.captured = append(ex.captured, cs)
			}
		}
	}
}

// evidenceOf returns the newest event in a violation's evidence that concerns a checkpoint of the given replica, or
// nil.
func evidenceOf(v *check.Violation, node int) *history.Event {
	for i := len(v.Evidence) - 1; i >= 0; i-- {
		switch e := &v.Evidence[i]; e.Kind {
		case history.Published, history.Started, history.Installed:
			if int(e.Node) == node {
				return e
			}
		}
	}
	return nil
}

// captureState captures the state after a round, or the newest state if that round is not retained. Round 0 also
// selects the newest state. It returns nil if the machine is closed or has applied no round.
func (inc *incarnation) captureState(round uint64) *capturedState {
	machine := inc.stateMachine()
	if machine == nil {
		return nil
	}
	now, cancel := context.WithCancel(context.Background())
	cancel() // do not wait for a future round
	view, err := machine.View(now, fsm.RoundNumber(round))
	if err != nil || round == 0 {
		if view, err = machine.View(now, fsm.NewestRound); err != nil {
			return nil
		}
	}
	head := view.Head()
	if head.Round == 0 {
		return nil // nothing was applied yet
	}
	return &capturedState{label: fmt.Sprintf("node %d", inc.m.number), node: inc.m.number, view: view, round: head.Round,
		index: head.Index}
}

// captureCheckpoint copies the checkpoint that the Published event e names to a directory under home. It returns nil if
// the checkpoint has been deleted.
func (inc *incarnation) captureCheckpoint(e *history.Event, home string) (*capturedState, error) {
	paths, err := replay.ListCheckpoints(inc.files.Tree())
	if err != nil {
		return nil, err
	}
	for _, from := range paths {
		if checkpointIndex(filepath.Base(from)) != e.Index {
			continue
		}
		to := filepath.Join(home, fmt.Sprintf("seized-%d", inc.m.number), filepath.Base(from))
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			return nil, err
		}
		return &capturedState{label: fmt.Sprintf("node %d's checkpoint", inc.m.number), node: inc.m.number, path: to,
			round: fsm.RoundNumber(e.Round), index: e.Index}, nil
	}
	return nil, nil
}

// write returns the directory of a checkpoint that holds the captured state. If there is none yet, it writes one under
// home.
func (cs *capturedState) write(home string) (string, error) {
	if cs.path != "" {
		return cs.path, nil
	}
	path, err := replay.WriteView(cs.view, filepath.Join(home, fmt.Sprintf("state-%d", cs.node)), cs.index)
	if err != nil {
		return "", fmt.Errorf("write the state of %s: %w", cs.label, err)
	}
	cs.path = path
	return path, nil
}
