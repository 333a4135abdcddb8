package session

import (
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/process"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Point is the moment before the Nth change of one sort in an operation, from 1 on. The zero value is the end of the
// operation. A point has no file name, since that may be random.
type Point struct {
	Verb sandbox.Verb
	Nth  int
}

// watch follows the changes of files during an Interrupt. The sandbox's supervisor shares it.
type watch struct {
	at Point
	by Effect
	// killing ends once a process that has reached the point is dead, and seen.Place is set.
	killing sync.WaitGroup

	mu     sync.Mutex
	counts map[sandbox.Verb]int
	seen   Interruption
	isOver bool
}

// tempDirName matches the folders that t.TempDir creates, from Host.Folder.
var tempDirName = regexp.MustCompile(`^\d+$`)

// onChange passes the machine's changes to the current watch. Files outside of its folder are those of TestMain.
func (h *Host) onChange(c sandbox.Change) sandbox.Answer {
	name, isInFolder := strings.CutPrefix(c.Path, h.Folder+"/")
	isTempDir := c.Verb == sandbox.Create && tempDirName.MatchString(name)
	isOfMachine := c.Verb == sandbox.Commit || isInFolder && !isTempDir
	if w, p := h.watch.Load(), h.watched.Load(); w != nil && p != nil && isOfMachine {
		return w.answer(c, p)
	}
	return sandbox.Proceed
}

func (w *watch) answer(c sandbox.Change, p *process.Process) sandbox.Answer {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.seen.IsKill: // no other goroutine may get further either
		return sandbox.Hold
	case w.isOver:
		return sandbox.Proceed
	}

	w.counts[c.Verb]++
	here := Point{Verb: c.Verb, Nth: w.counts[c.Verb]}
	w.seen.Points = append(w.seen.Points, here)
	if here != w.at {
		return sandbox.Proceed
	}

	w.seen.Change = string(c.Verb)
	if c.Path != "" {
		w.seen.Change += " " + filepath.Base(c.Path)
	}
	if w.by == FailWrite {
		return sandbox.NoSpace
	}
	if w.by == TearAndKill && c.Tear != nil && c.Tear() {
		w.seen.Change = "finish writing " + filepath.Base(c.Path)
	}

	// The supervisor must go on meanwhile, since Go's runtime writes to an eventfd.
	w.seen.IsKill = true
	w.killing.Go(func() {
		w.seen.Place = p.Locate()
		p.Stop()
	})
	return sandbox.Hold
}

// hasKilled reports whether the process has reached the point of a kill. w may be nil.
func (w *watch) hasKilled() bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen.IsKill
}

// end returns what has happened. Later changes are no longer counted.
func (w *watch) end() Interruption {
	w.mu.Lock()
	w.isOver = true
	w.mu.Unlock()

	w.killing.Wait()
	return w.seen
}
