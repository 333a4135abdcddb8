package session

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
)

// These bound the goroutines and files that machines without cleanups leave in a process. Recycle applies the first.
const usualMachines, maxMachines = 150, 400

// maxDiscarded is lower, since each such machine keeps its whole store open.
const maxDiscarded = 12

// Host keeps a process between sessions, since starting one costs more than most runs.
type Host struct {
	process.Config

	process *process.Process
	// machines counts those that the process has created.
	machines int
	// variables is the hash of the process's package variables before its first machine.
	variables uint64
	// initDenials counts the denials of the sandbox before that machine.
	initDenials int
	// discarded counts the machines that Session.Discard has left in the process.
	discarded int
	// fillsFolders is set once ReplayedRemoval has seen a file in a folder that an entry has created.
	fillsFolders bool

	// watched is the process if it reports its changes of files, and watch gets them during an Interrupt.
	watched atomic.Pointer[process.Process]
	watch   atomic.Pointer[watch]
	// mapsFile is the result of MapsFile.
	mapsFile atomic.Bool
}

// prepare makes sure that a process is ready for a machine.
func (h *Host) prepare(ctx context.Context, e Environment, wipe bool) (err error) {
	if h.OtherInit != e.OtherInit || e.WatchesChanges && h.watched.Load() == nil {
		h.Stop()
	}
	h.OtherInit = e.OtherInit

	// If the folder cannot be removed, an earlier machine may still write to it.
	if h.machines >= maxMachines || wipe && h.process != nil && RemoveAll(h.Folder) != nil {
		h.Stop()
	}

	// A new process also gets rid of the files that TestMain has left.
	if wipe && h.process == nil {
		err = RemoveAll(h.Dir)
	}
	if err = cmp.Or(err, os.MkdirAll(h.Folder, 0o700)); err != nil || h.process != nil {
		return err
	}

	h.machines = 0
	config := h.Config
	if e.WatchesChanges {
		config.OnChange = h.onChange
	}
	h.process, err = process.Start(ctx, config)
	if e.WatchesChanges {
		h.watched.Store(h.process)
	}
	return err
}

// Recycle ends a process that has had many machines. It is for a moment at which no earlier run is needed any more:
// two processes may lay out equal states differently, by their seeds.
func (h *Host) Recycle() {
	if h.machines >= usualMachines || h.discarded >= maxDiscarded {
		h.Stop()
	}
}

// IsTainted reports whether the process holds a discarded machine. Nothing that happens there is evidence.
func (h *Host) IsTainted() bool { return h.discarded > 0 }

// StopIfTainted ends such a process.
func (h *Host) StopIfTainted() {
	if h.IsTainted() {
		h.Stop()
	}
}

// StillRuns reports whether the process of an outcome's last machine is the current one.
func (h *Host) StillRuns(o *Outcome) bool { return h.process != nil && h.process == o.process }

// Stop kills the process, if there is one. The next machine gets a new one.
func (h *Host) Stop() {
	if h.process != nil {
		h.process.Stop()
		h.process, h.discarded = nil, 0
		h.watched.Store(nil)
	}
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
