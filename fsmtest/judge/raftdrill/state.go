package raftdrill

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// maxCachedBytes limits the encoded size of the states that are kept.
const maxCachedBytes = 32 << 20

// route leads from a snapshot along the cluster's history to an index.
type route struct {
	from *raftfolder.Snapshot
	to   uint64
	// inApply varies a source for the entries, and inSnapshots for Restore, Snapshot and Persist.
	inApply, inSnapshots protocol.Variation
}

func (r route) String() string {
	if r.to == indexOf(r.from) {
		return nameOf(r.from)
	}
	return fmt.Sprintf("%s plus the log up to %d", nameOf(r.from), r.to)
}

// state is what was read of a machine.
type state struct {
	image *image.Image
	// size is that of the encoded image.
	size int
	// isPartial is set if the machine has files or stores that the image lacks.
	isPartial bool
	// These are set if it has a database that was read, fields that are marked as local, or memory that was skipped.
	hasDatabase, hasLocal, hasRawMemory bool
	// saved is a hash of the snapshot that it was restored from.
	saved [sha256.Size]byte
	replay
}

// stateAt is like computeState, but may return an earlier result.
func (d *drill) stateAt(r route) (*state, error) {
	if s := d.states[r]; s != nil {
		return s, nil
	}
	s, err := d.computeState(r)
	if err != nil {
		return nil, err
	}

	const replyBytes = 24
	if size := s.size + replyBytes*len(s.replies); d.cachedBytes+size <= maxCachedBytes {
		d.cachedBytes += size
		d.states[r] = s
	}
	return s, nil
}

// computeState follows a route, saves the state, and returns what a new machine restores from that.
func (d *drill) computeState(r route) (s *state, err error) {
	if d.tooLarge != "" {
		return nil, errTooLarge
	}

	var saved *os.File
	var done replay
	err = d.withSnapshot(r.from, r.inSnapshots, func(m *machine) (err error) {
		m.session.Variation = r.inApply
		m.keepsReplies = true
		err = m.advance(d.cluster.History, r.to)
		d.evidence.addReplay(m.replay)
		done = m.replay
		if err != nil {
			return err
		}

		if d.comparesMemory {
			s, err = m.observe()
			return err
		}
		m.session.Variation = r.inSnapshots
		saved, err = m.takeSnapshot()
		return err
	})

	if saved != nil {
		s, err = d.restoreSaved(saved, r)
	}
	if err != nil {
		return nil, d.locateCrash(err, r.from, d.cluster.History)
	}
	s.replay = done
	return s, nil
}

// takeSnapshot saves the machine to a file, which the caller must close.
func (m *machine) takeSnapshot() (*os.File, error) {
	size, err := m.save(m.now)
	if err != nil {
		return nil, err
	}
	if size > MaxComparedBytes {
		m.tooLarge = fmt.Sprintf("the state grows to over %d MiB", MaxComparedBytes>>20)
		return nil, errTooLarge
	}

	saved := m.output
	m.output = nil
	return saved, nil
}

func (d *drill) restoreSaved(saved *os.File, r route) (s *state, err error) {
	err = d.withMachine(saved, 0, func(m *machine) (err error) {
		sum := sha256.New()
		if _, err := io.Copy(sum, io.NewSectionReader(saved, 0, math.MaxInt64)); err != nil {
			return err
		}
		if _, err := saved.Seek(0, io.SeekStart); err != nil { // the process shares the offset
			return err
		}

		d.Progress("reading the state of " + r.String())
		m.origin = "the machine's own snapshot of " + r.String()
		m.session.Variation = r.inSnapshots
		if err := m.do(session.Restore{}); err != nil {
			return err
		}
		if s, err = m.observe(); err == nil {
			sum.Sum(s.saved[:0])
		}
		return err
	})
	return s, err
}

// read returns the machine and the package variables. The session does not keep them.
func (m *machine) read() (session.State, error) {
	if err := m.do(session.CaptureOnly); err != nil {
		return session.State{}, err
	}
	captured := m.session.States[0]
	m.session.States = nil
	return captured, nil
}

// observe is like read, but adds to the result what could not be read.
func (m *machine) observe() (*state, error) {
	captured, err := m.read()
	f, failed := errors.AsType[*failure](err)
	switch {
	case failed && f.isLimit():
		m.tooLarge = "reading the state " + f.what
		m.undecided("%s", m.tooLarge)
		return nil, errTooLarge
	case failed && f.Response.IsTooLarge:
		m.tooLarge = fmt.Sprintf("the state has over %d million values", image.MaxParts/1_000_000)
		return nil, errTooLarge
	case err != nil:
		return nil, err
	}

	s := &state{image: captured.Image, size: captured.Size}
	m.noteSurveys(s, captured.Surveys, captured.ChangedFiles)
	if m.empty != nil && !m.evidence.hasChanged {
		m.evidence.hasChanged = s.isPartial || len(m.differences(m.empty, s)) > 0
	}
	return s, nil
}

// noteSurveys names what an image leaves out, and records its kinds in s.
func (m *machine) noteSurveys(s *state, surveys []image.Survey, hasFiles bool) {
	for _, survey := range surveys {
		s.isPartial = s.isPartial || survey.Store
		s.hasDatabase = s.hasDatabase || survey.Database || survey.Provisional
		s.hasLocal = s.hasLocal || len(survey.Marked) > 0
		s.hasRawMemory = s.hasRawMemory || survey.RawMemory
		if left := slices.Concat(survey.Skipped, survey.Marked); left != nil {
			m.caveat("not compared in the machine: %s", strings.Join(left, ", "))
		}
	}

	if hasFiles && s.hasDatabase { // they are likely the database's
		m.caveat("of the machine's files, only its database was compared")
	}
	if hasFiles || s.hasDatabase || s.isPartial {
		m.caveat("the machine began with an empty folder, so its own files on the nodes were not compared")
	}
	s.isPartial = s.isPartial || hasFiles && !s.hasDatabase
}
