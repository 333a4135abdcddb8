package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/raftfolder"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// machine is a raft.FSM in a process of its own. It can restore one snapshot, and write one.
type machine struct {
	*drill
	process *process.Process
	facts   protocol.Machine
	// input has the snapshot to restore, and output gets the one that it writes.
	input, output *os.File
	// files has the plain files of the new machine.
	files map[string]int64
	// origin names the snapshot from which it has started, and node is the name of that one's node, or "".
	origin, node string

	// variation applies to the next calls.
	variation protocol.Variation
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
	if err := os.MkdirAll(d.machineFolder(), 0o700); err != nil {
		return err
	}

	// Without Output, what the machine prints is not stored.
	m.process, err = process.Start(d.ctx, process.Config{Binary: d.program.Binary, WorkDir: d.program.Dir,
		Dir: d.machineDir(), Folder: d.machineFolder(), MaxBytes: uint64(d.maxBytes),
		Files: []*os.File{cmp.Or(input, m.output), m.output}})
	if err != nil {
		return err
	}
	if err := m.create(seed); err != nil {
		return fmt.Errorf("create the machine: %w", err)
	}
	return use(m)
}

// create calls the constructor. That has seen no data, so its errors are not private.
func (m *machine) create(seed uint64) error {
	const odd = 25*time.Hour + time.Minute + 1123456789*time.Nanosecond
	r := protocol.Request{Op: protocol.New, Now: m.now.Add(time.Duration(seed) * odd), Key: seed, MaxBytes: m.maxBytes}

	out, err := m.process.Call(r, process.Limit{Time: m.callTime})
	switch {
	case errors.As(err, new(*process.Ended)):
		return fmt.Errorf("it %w", err)
	case err != nil:
		return err
	case out.Panic != "":
		return fmt.Errorf("%s, at %s", out.Panic, out.Stack)
	case out.Error != "":
		m.process.Stop()
		return errors.New(strings.Join(append([]string{out.Error}, m.process.LastOutput()...), "\n"))
	}

	if n, action := m.process.Denials(); n > 0 && m.evidence.denied == "" {
		m.evidence.denied = "the sandbox denied an action of the constructor: " + action
	}
	m.facts = *out.Machine
	m.files = image.PlainFiles([]string{m.machineFolder()})
	return nil
}

func (m *machine) close() {
	if m.process != nil {
		m.process.Stop()
	}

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
		m.variation = v

		began := time.Now()
		if _, err := m.call(protocol.Request{Op: protocol.Restore, Now: s.Taken}); err != nil {
			return err
		}
		m.restoreTime = time.Since(began)
		return use(m)
	})
}

// call makes one request. If the machine fails, the error is a *failure.
func (m *machine) call(r protocol.Request) (*protocol.Response, error) {
	out, err := m.send(r)
	if err != nil {
		return nil, err
	}
	for _, site := range out.Sites {
		m.snapshotSources = ordered.Add(m.snapshotSources, site.Source)
	}
	return out, m.failureIn(r.Op, out)
}

// send is like call, but returns any response.
func (m *machine) send(r protocol.Request) (*protocol.Response, error) {
	r.IsReal = true
	r.Variation = m.variation
	if r.Now.IsZero() {
		r.Now = m.now
	}

	// Each call reads another time and other random numbers, since it may name a file after them.
	if r.Entries == nil {
		r.Now = r.Now.Add(time.Duration(r.Op) * time.Microsecond)
		r.Key = math.MaxUint64 - uint64(r.Op)
	}

	// A timer may yet release a lock, but only the server reads a full channel.
	waitsForServer := func(b *protocol.Blocked) bool { return b.IsCertain && b.OnChannel }
	before, _ := m.process.Denials()
	out, err := m.process.Call(r, process.Limit{Time: m.callTime, Suffices: waitsForServer})
	if after, action := m.process.Denials(); after > before && !m.evidence.lacksWrite {
		m.evidence.denied = fmt.Sprintf("the sandbox denied an action of %s%s", r.Op, m.private(action))
		isWrite := strings.HasPrefix(action, "write ") || strings.HasPrefix(action, "create /")
		m.evidence.lacksWrite = isWrite && (r.Op == protocol.Restore || r.Entries != nil)
	}

	if ended, ok := errors.AsType[*process.Ended](err); ok {
		return nil, m.failureOfEnd(r.Op, ended)
	}
	return out, err
}

// save has the machine write a snapshot to its output, and returns the size.
func (m *machine) save(now time.Time) (int64, error) {
	m.Progress(fmt.Sprintf("saving the state at index %d", m.index))
	for _, op := range []protocol.Op{protocol.Snapshot, protocol.Persist, protocol.Release} {
		out, err := m.call(protocol.Request{Op: op, Now: now})
		if out != nil && out.Unreadable != "" {
			return 0, fmt.Errorf("write a snapshot to the folder for temporary files: %s", out.Unreadable)
		}
		if err != nil {
			return 0, err
		}
	}
	return m.output.Seek(0, io.SeekEnd)
}
