package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// machine is a raft.FSM in a process of its own. It can restore one snapshot, and write one.
type machine struct {
	*drill
	session *session.Session
	// input has the snapshot to restore, and output gets the one that it writes.
	input, output *os.File
	// origin names the snapshot from which it has started, and node is the name of that one's node, or "".
	origin, node string
	replay
}

func (d *drill) machineDir() string { return filepath.Join(d.Scratch, "run") }

func (d *drill) machineFolder() string { return filepath.Join(d.machineDir(), "machine") }

// unnamedFile returns a file that cannot outlast this process.
func (d *drill) unnamedFile() (*os.File, error) {
	file, err := os.CreateTemp(d.Scratch, "snapshot-")
	if err != nil {
		return nil, err
	}
	return file, os.Remove(file.Name())
}

// withMachine calls use with a new machine. It closes input, which may be nil. Machines with another seed are created
// with other random numbers, at another time.
func (d *drill) withMachine(input *os.File, seed uint64, use func(*machine) error) (err error) {
	m := &machine{drill: d, input: input, origin: nameOf(nil)}
	defer m.close()
	if m.output, err = d.unnamedFile(); err != nil {
		return err
	}

	// Without Output, what the machine prints is not stored.
	host := &session.Host{Binary: d.program.Binary, WorkDir: d.program.Dir,
		Dir: d.machineDir(), Folder: d.machineFolder(), MaxBytes: uint64(d.maxBytes),
		Files:          []*os.File{cmp.Or(input, m.output), m.output},
		VariesFixtures: d.fixtures.Varies, FixtureJumps: d.fixtures.Jumps}
	defer host.Stop()

	// A timer may yet release a lock, but only the server reads a full channel.
	waitsForServer := func(b *protocol.Blocked) bool { return b.IsCertain && b.OnChannel }
	const odd = 25*time.Hour + time.Minute + 1123456789*time.Nanosecond
	m.session = session.New(d.ctx, host, session.Options{Clock: d.now.Add(time.Duration(seed) * odd), Seed: seed,
		Limit: process.Limit{Time: d.callTime, Suffices: waitsForServer}, StartTime: d.callTime,
		IsReal: true, MinPipeline: 1, WatchesFiles: true, OnReply: m.noteReply})
	if f := m.session.Do(session.Open{}); f != nil {
		return startError(f)
	}

	if action := m.session.DeniedEver; action != "" && d.evidence.denied == "" {
		d.evidence.denied = "the sandbox denied an action of the constructor: " + action
	}
	m.session.OnDenied = d.noteDenial
	return use(m)
}

func (d *drill) probeFixtures() error {
	c := process.Config{Binary: d.program.Binary, WorkDir: d.program.Dir, Dir: d.machineDir()}
	fixtures, caveats := session.ProbeFixtures(d.ctx, c, d.callTime)
	d.fixtures = fixtures
	d.Caveats = append(d.Caveats, caveats...)
	return nil
}

// startError describes a failure of session.Open. The constructor has seen no data, so its text is not private.
func startError(f *session.Failure) error {
	switch {
	case f.Is(session.HostError):
		return fmt.Errorf("create the machine: %w", f.Err)
	case f.Response.Panic != "":
		return fmt.Errorf("create the machine: %s, at %s", f.Text, f.Response.Stack)
	}
	return fmt.Errorf("create the machine: %s", f.Text)
}

func (m *machine) close() {
	// The files have no data that is still needed, and the caller of Run removes all of Scratch again.
	_ = errors.Join(m.input.Close(), m.output.Close(), session.RemoveAll(m.machineDir()))
}

// withSnapshot calls use with a machine that has restored a node's snapshot, or with a new one for nil.
func (d *drill) withSnapshot(s *raftfolder.Snapshot, v protocol.Variation, use func(*machine) error) error {
	if s == nil {
		return d.withMachine(nil, 0, use)
	}
	input, err := s.Open()
	if err != nil {
		return err
	}

	return d.withMachine(input, 0, func(m *machine) error {
		d.Progress("restoring " + nameOf(s))
		m.origin, m.node = nameOf(s), s.Node.Name
		m.index = s.Index
		m.session.Variation = v

		began := time.Now()
		if err := m.doAt(s.Taken, session.Restore{}); err != nil {
			return err
		}
		m.restoreTime = time.Since(began)
		return use(m)
	})
}

// do runs operations. If the machine fails, the error is a *failure.
func (m *machine) do(ops ...session.Op) error { return m.doAt(m.now, ops...) }

// doAt is like do with another clock, unless that is zero.
func (m *machine) doAt(now time.Time, ops ...session.Op) error {
	m.session.Clock = cmp.Or(now, m.now)
	f := m.session.Do(ops...)

	const otherCalls session.Phase = 0
	m.sites = m.session.Sites[session.InApply]
	for _, site := range slices.Concat(m.session.Sites[session.InSnapshots], m.session.Sites[otherCalls]) {
		m.snapshotSources = ordered.Add(m.snapshotSources, site.Source)
	}
	return m.errorOf(f)
}

// save has the machine write a snapshot to its output, and returns the size.
func (m *machine) save(now time.Time) (int64, error) {
	m.Progress(fmt.Sprintf("saving the state at index %d", m.index))
	if err := m.doAt(now, session.Snapshot{}); err != nil {
		return 0, err
	}
	return m.output.Seek(0, io.SeekEnd)
}
