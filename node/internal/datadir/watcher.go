package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// errGone is what a Ground's Check finds when its files are no longer where their names lead.
var errGone = errors.New("deleted or replaced while the node ran: what it writes there nobody can read again; " +
	"stop the node and start it again: with an empty folder it is sent the state")

// FileCheck remembers which files a data folder had, and finds out whether its names still lead to them.
type FileCheck struct {
	names []string
	files []os.FileInfo
}

func NewFileCheck(names ...string) (*FileCheck, error) {
	c := &FileCheck{names: names}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		c.files = append(c.files, info)
	}
	return c, nil
}

// Check implements Parts.Check. What cannot be looked at for another reason than its absence is not held to be gone.
func (c *FileCheck) Check() error {
	for i, name := range c.names {
		info, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, c.files[i]) {
			return &raftguard.StorageError{Op: "look after " + name, Err: fmt.Errorf("it was %w", errGone)}
		}
	}
	return nil
}

// watchInterval is the pause between two looks at the ground.
const watchInterval = 500 * time.Millisecond

// Watcher ends a replica whose ground is gone from under it: files that were deleted take writes as before.
type Watcher struct {
	check func() error
	stop  func(error)
	quit  chan struct{}
	once  sync.Once // closes quit
	loop  sync.WaitGroup
}

// NewWatcher starts to watch, unless there is nothing to check.
func NewWatcher(check func() error, stop func(error)) *Watcher {
	w := &Watcher{check: check, stop: stop, quit: make(chan struct{})}
	if check != nil {
		w.loop.Go(w.run)
	}
	return w
}

func (w *Watcher) run() {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			w.CheckNow()
		case <-w.quit:
			return
		}
	}
}

// CheckNow ends the replica if its ground is gone.
func (w *Watcher) CheckNow() {
	if w.check == nil {
		return
	}
	if err := w.check(); err != nil {
		w.stop(err)
	}
}

func (w *Watcher) Close() {
	w.once.Do(func() { close(w.quit) })
	w.loop.Wait()
}
