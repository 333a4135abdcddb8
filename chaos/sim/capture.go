package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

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
	who  string
	node int
	// view is a read-only view of the replica's state after round. If a checkpoint was captured instead, view is nil.
	// path is the directory of the checkpoint, or of the view once write has saved it.
	view  *fsm.StateView
	round fsm.RoundNumber
	path  string
	// index is the log index that the state or checkpoint claims to correspond to.
	index uint64
}

// seize captures the evidence for a violation: each running replica's state after the violation's round, or else its
// newest state, and any checkpoint that the violation concerns.
func (c *cluster) seize(v *check.Violation) {
	for _, m := range c.members {
		m.mu.Lock()
		l := m.inc
		m.mu.Unlock()
		if l == nil {
			continue
		}
		if w := l.witness(v.Round); w != nil {
			if e := evidenceOf(v, m.number); e != nil && e.Kind != history.Published {
				w.index = max(w.index, e.Index) // the state may claim an index past its last entry
			}
			c.seized = append(c.seized, w)
		}
		if e := evidenceOf(v, m.number); e != nil && e.Kind == history.Published {
			if w, err := l.checkpointWitness(e); err == nil && w != nil { // skip a deleted checkpoint
				c.seized = append(c.seized, w)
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

// witness captures the state after a round, or the newest state if that round is not retained. Round 0 also selects the
// newest state. It returns nil if the machine is closed or has applied no round.
func (l *incarnation) witness(round uint64) *capturedState {
	l.mu.Lock()
	machine := l.machine
	l.mu.Unlock()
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
	return &capturedState{who: fmt.Sprintf("node %d", l.m.number), node: l.m.number, view: view, round: head.Round,
		index: head.Index}
}

// checkpointWitness copies the checkpoint that the Published event e names. It returns nil if that has been deleted.
func (l *incarnation) checkpointWitness(e *history.Event) (*capturedState, error) {
	paths, err := replay.ListCheckpoints(l.files.Tree())
	if err != nil {
		return nil, err
	}
	for _, from := range paths {
		if checkpointIndex(filepath.Base(from)) != e.Index {
			continue
		}
		to := filepath.Join(l.m.c.home, fmt.Sprintf("seized-%d", l.m.number), filepath.Base(from))
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			return nil, err
		}
		return &capturedState{who: fmt.Sprintf("node %d's checkpoint", l.m.number), node: l.m.number, path: to,
			round: fsm.RoundNumber(e.Round), index: e.Index}, nil
	}
	return nil, nil
}

// keptCheckpoints returns the checkpoints on all replicas' disks, by log index.
func (c *cluster) keptCheckpoints() (map[uint64][]*capturedState, error) {
	kept := map[uint64][]*capturedState{}
	for _, m := range c.members {
		m.mu.Lock()
		files := m.device.files
		m.mu.Unlock()
		if files == nil {
			continue
		}
		paths, err := replay.ListCheckpoints(files.Tree())
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			w := &capturedState{who: fmt.Sprintf("node %d's checkpoint", m.number), node: m.number, path: path,
				index: checkpointIndex(filepath.Base(path))}
			kept[w.index] = append(kept[w.index], w)
		}
	}
	return kept, nil
}

// write returns the directory of a checkpoint that holds the captured state. If there is none yet, it writes one under
// home.
func (w *capturedState) write(home string) (string, error) {
	if w.path != "" {
		return w.path, nil
	}
	path, err := replay.WriteView(w.view, filepath.Join(home, fmt.Sprintf("state-%d", w.node)), w.index)
	if err != nil {
		return "", fmt.Errorf("write the state of %s: %w", w.who, err)
	}
	w.path = path
	return path, nil
}
