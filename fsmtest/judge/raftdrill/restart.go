package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// restartNodes restores each snapshot, and replays each node's own log as raft would after a restart.
func (d *drill) restartNodes() error {
	if line := d.program.SkipsRestoreOnStart; line.MayApply() {
		d.caveat("your code sets NoSnapshotRestoreOnStart, but each replay began with Restore (%s)", line.At)
	}

	for _, n := range d.cluster.Nodes {
		starts := n.Snapshots
		if starts == nil && n.Tail != nil {
			starts = withNew(nil)
		}
		if n.Snapshots == nil && n.Log == nil {
			d.undecided("%s has neither a snapshot nor a log that can be read", n.Name)
		} else if n.Snapshots == nil && n.Log.Reach(0) < n.Log.Last() {
			d.undecided("%s has no readable snapshot, and its log lacks entry %d", n.Name, n.Log.Reach(0)+1)
		}

		for _, s := range starts {
			if err := d.recordFailure(d.locateCrash(d.restart(n, s), s, n.Tail)); err != nil {
				return err
			}
			if err := d.recordFailure(d.checkRoundTrip(s)); err != nil {
				return err
			}
		}
	}
	return d.sampleEntries()
}

// restart restores one of a node's snapshots. After the newest, it replays the log.
func (d *drill) restart(n *raftfolder.Node, s *raftfolder.Snapshot) error {
	node := d.nodes[n]
	var unjudged []string
	err := d.withSnapshot(s, protocol.Variation{}, func(m *machine) error {
		m.node = n.Name
		if s != nil {
			d.restored[s] = true
			shown := &node.Snapshots[slices.Index(n.Snapshots, s)]
			shown.Restored = true
			shown.RestoreTime = m.restoreTime
			if err := m.checkInputRead(); err != nil {
				return err
			}
		}
		if s != n.Newest() {
			return nil
		}

		began := time.Now()
		err := m.advance(n.Tail, n.Tail.Last())
		node.ReplayTime = time.Since(began)
		node.Replayed, node.Refused = m.commands, m.refused
		d.evidence.addReplay(m.replay)
		invariants := m.session.Machine.Invariants
		if err != nil || len(invariants) == 0 {
			return err
		}

		// An invariant may write, so its verdict counts only if it is the machine's sole one, or if none has written.
		if len(invariants) == 1 {
			return m.do(session.Properties{Name: invariants[0]})
		}
		if !m.invariantsHoldTogether() {
			unjudged = invariants
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.judgeSeparately(n, unjudged)
}

// invariantsHoldTogether reports whether all invariants hold, and are seen to leave the state alone.
func (m *machine) invariantsHoldTogether() bool {
	before, ok := m.stateSum()
	if !ok || m.do(session.Properties{}) != nil {
		return false
	}
	after, ok := m.stateSum()
	return ok && after == before
}

// stateSum returns a hash of the state with its local fields, if that can be read. Unlike observe, it adds nothing to
// the result.
func (m *machine) stateSum() (sum uint64, ok bool) {
	if m.tooLarge != "" {
		return 0, false
	}
	captured, err := m.read()
	if err != nil {
		return 0, false
	}

	sum = captured.Image.Sum
	for _, survey := range captured.Surveys {
		if survey.Store { // the image lacks its contents
			return 0, false
		}
		sum = image.Mix(sum, survey.MarkedSum)
	}

	// The image lacks plain files too. Beside a database they are likely its own, so only their sizes count.
	hasDatabase := slices.ContainsFunc(captured.Surveys, func(s image.Survey) bool {
		return s.Database || s.Provisional
	})
	for _, size := range image.PlainFiles([]string{m.machineFolder()}) {
		if !hasDatabase {
			return 0, false
		}
		sum += image.Mix(1, uint64(size))
	}
	return sum, true
}

// judgeSeparately restarts a node once for each of the named invariants, since one may change what the next reads.
func (d *drill) judgeSeparately(n *raftfolder.Node, invariants []string) error {
	for _, name := range invariants {
		if err := d.withSnapshot(n.Newest(), protocol.Variation{}, func(m *machine) error {
			m.node = n.Name
			if err := m.advance(n.Tail, n.Tail.Last()); err != nil {
				return err
			}
			return m.do(session.Properties{Name: name})
		}); err != nil {
			return err
		}
	}
	return nil
}

// checkInputRead notes a Restore that has ignored much of its snapshot. Of a large state, nothing else would show that.
func (m *machine) checkInputRead() error {
	read, errSeek := m.input.Seek(0, io.SeekCurrent) // the process shares the offset
	info, err := m.input.Stat()
	if err = cmp.Or(errSeek, err); err == nil && read < info.Size()/2 {
		m.evidence.shrinks = "Restore reads less than half of " + m.origin
	}
	return err
}

// checkRoundTrip looks for parts of a snapshot that the machine drops. Nodes would seem to agree in those.
func (d *drill) checkRoundTrip(s *raftfolder.Snapshot) error {
	if !d.restored[s] || d.tooLarge != "" {
		return nil
	}

	var first *state
	var size int64
	if err := d.withSnapshot(s, protocol.Variation{}, func(m *machine) (err error) {
		if first, err = m.observe(); err == nil {
			size, err = m.save(s.Taken)
		}
		return err
	}); err != nil {
		return err
	}

	// A header may name its writer, and a new version may encode a little more tightly.
	const header = 64
	shrinks := fmt.Sprintf("the machine saves only %d of the %d bytes of %s", size, s.Size, nameOf(s))
	if lost := s.Size - size - header; lost > s.Size/4 {
		d.evidence.shrinks = shrinks
	} else if lost > s.Size/20 {
		d.caveat("%s", shrinks)
	}

	second, err := d.stateAt(route{from: s, to: s.Index})
	if err != nil {
		return err
	}
	for _, f := range d.differences(first, second) {
		d.caveat("%s changes when the machine saves and restores it, and was compared only after that", f.name)
	}
	return nil
}

// sampleEntries gives some entries to a new machine if no snapshot restores. That tells a faulty Restore from the
// machine of another program.
func (d *drill) sampleEntries() error {
	history := d.cluster.History
	if len(d.restored) > 0 || d.cluster.Snapshots() == nil || history == nil {
		return nil
	}

	const sample = 200
	err := d.withMachine(nil, 0, func(m *machine) error {
		m.index = history.First() - 1
		err := m.advance(history, min(m.index+sample, history.Reach(m.index)))
		d.evidence.addReplay(m.replay)
		if err == nil {
			_, err = m.observe()
		}
		return err
	})

	// The entries may need the state before them, so a failure is no finding.
	if f, ok := errors.AsType[*failure](err); ok {
		if f.at != nil {
			d.evidence.fatal = append(d.evidence.fatal, f.at.First)
		}
		return nil
	}
	return d.recordFailure(err)
}
