package fsmcheck

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
)

// host is the lifetime of the machines of one run. Each ends the one before it.
type host struct{ runner *runner }

func (rn *runner) newHost() *host { return &host{rn} }

func (h *host) close() { h.runner.closeMachine() }

// folder returns the directory that the machine's TempDir and TMPDIR lie in.
func (rn *runner) folder() string { return filepath.Join(rn.dir, "machine") }

// machine returns a new machine with an empty folder.
func (rn *runner) machine(*host) raft.FSM { return rn.open(true) }

// reopen returns a new machine with the folder of the last.
func (rn *runner) reopen(*host) raft.FSM { return rn.open(false) }

// open calls lockstepFSM. If that fails, the log is lost, and all calls of the result fail.
func (rn *runner) open(wipe bool) raft.FSM {
	rn.closeMachine()
	m, err := rn.create(wipe)

	// A server makes one machine in a process. So a later one that fails to start, or that finds other values in the
	// package variables, is no defect.
	if rn.created > 1 && !rn.isOverdue() && (err != nil || m.facts.Variables != rn.variables) {
		reason := "they share package variables"
		if err != nil {
			reason = "a second one does not start"
		}
		rn.isolate(reason)
		m, err = rn.create(wipe)
	}

	if err != nil && !rn.isOverdue() {
		rn.stopProcess()
		if !wipe && m.run.deniedEver == "" {
			panic(&failure{method: "lockstepFSM", entry: -1, text: err.Error()})
		}
		rn.lose(&loss{reason: "lockstepFSM failed" + deniedClause(m.run.deniedEver) + ": " + err.Error(),
			isConstructor: true, isDenied: m.run.deniedEver != ""})
	}
	rn.current = m
	return m.withMethods()
}

// create starts a process if need be, and has it call lockstepFSM.
func (rn *runner) create(wipe bool) (*remote, error) {
	m := &remote{runner: rn, run: rn.run}
	if rn.isOverdue() {
		return m, nil
	}
	if err := rn.prepareProcess(wipe); err != nil {
		rn.lose(&loss{err: err})
		return m, nil
	}

	m.process = rn.process
	rn.created++
	limit := startLimit
	if rn.created > 1 { // it may wait for a lock on a file that the last machine has not closed
		limit = callLimit
	}

	// A machine may name a file after the time of each start, or after a random number.
	r := protocol.Request{Op: protocol.New, Now: rn.job.clock, Key: rn.constructorKey()}
	if !wipe {
		r.Now = cmp.Or(m.run.newest, r.Now).Add(time.Microsecond)
		r.Key++
	}

	out, err := m.send(r, process.Limit{Time: limit})
	switch {
	case err != nil:
		return m, fmt.Errorf("it %w", err)
	case out.Panic != "":
		return m, errors.New(out.Panic + atClause(out.Stack))
	case out.Error != "":
		m.process.Stop()
		return m, errors.New(strings.Join(append([]string{out.Error}, m.process.LastOutput()...), "\n"))
	}

	m.facts = *out.Machine
	if rn.created == 1 {
		rn.variables = m.facts.Variables
	}
	if m.run.settings.watchesFiles {
		m.files = image.PlainFiles([]string{rn.folder()})
	}
	return m, nil
}

// constructorKey selects the random numbers of lockstepFSM. They differ between jobs, since it may choose a port.
func (rn *runner) constructorKey() uint64 {
	return uint64(crc32.ChecksumIEEE([]byte(filepath.Base(rn.dir))))
}

// prepareProcess makes sure that a process is ready for a machine.
func (rn *runner) prepareProcess(wipe bool) (err error) {
	if rn.isolated || rn.created >= machinesPerProcess {
		rn.stopProcess()
	}

	// If the folder cannot be removed, an earlier machine may still write to it.
	if wipe && rn.process != nil && RemoveAll(rn.folder()) != nil {
		rn.stopProcess()
	}

	// A new process also gets rid of the files that TestMain has left.
	if wipe && rn.process == nil {
		err = RemoveAll(rn.dir)
	}
	if err = cmp.Or(err, os.MkdirAll(rn.folder(), 0o700)); err != nil || rn.process != nil {
		return err
	}

	rn.created = 0
	rn.process, err = process.Start(rn.ctx, process.Config{Binary: rn.program.Binary, WorkDir: rn.program.Dir,
		Dir: rn.dir, Folder: rn.folder(), Output: rn.ledger.output})
	return err
}

// RemoveAll removes a tree, even if the machine has made directories in it read-only.
func RemoveAll(dir string) error {
	if os.RemoveAll(dir) == nil {
		return nil
	}
	_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			_ = os.Chmod(path, 0o700) // the removal reports what remains
		}
		return nil
	})
	return os.RemoveAll(dir)
}

// closeMachine runs the cleanups of the current machine. If they fail, the process ends with it.
func (rn *runner) closeMachine() {
	m := rn.current
	if rn.current = nil; m == nil || m.process == nil {
		return
	}

	// After a failed call, the machine may hold a lock for which a cleanup would wait.
	if m.isBroken.Load() || m.hasSnapshot.Load() || rn.isOverdue() {
		rn.stopProcess()
		return
	}
	if out, err := m.send(protocol.Request{Op: protocol.Close}, rn.limit()); err != nil || out.Panic != "" {
		rn.ledger.caveat("a cleanup of lockstepFSM has crashed or hung")
		rn.stopProcess()
	}
}

func (rn *runner) stopProcess() {
	if rn.process != nil {
		rn.process.Stop()
		rn.process = nil
	}
}

// isolate gives each further machine a process of its own.
func (rn *runner) isolate(reason string) {
	if !rn.isolated {
		rn.ledger.caveat("each machine had a process of its own, since " + reason)
	}
	rn.isolated = true
	rn.ledger.needsIsolation.Store(true)
	clear(rn.resaved)
}

// inNewProcesses calls f while each machine gets a process of its own.
func (rn *runner) inNewProcesses(f func()) {
	wasIsolated, resaved := rn.isolated, rn.resaved
	rn.isolated, rn.resaved = true, map[string]*result{}
	f()
	rn.isolated, rn.resaved = wasIsolated, resaved
}

func atClause(stack string) string {
	if stack == "" {
		return ""
	}
	return ", at " + stack
}

func deniedClause(action string) string {
	if action == "" {
		return ""
	}
	return ", after the sandbox did not let it " + action
}
