package session

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Point is the moment before the Nth change of one sort in an operation, from 1 on. The zero value is the end of the
// operation. A point has no file name, since that may be random.
type Point struct {
	Verb sandbox.Verb
	Nth  int
}

// LongWrite is a write that crosses the end of a page.
type LongWrite struct {
	At Point
	// File is the base name of the file.
	File string
	// OnKill and OnFullDisk count its cuts, as in sandbox.Change.
	OnKill, OnFullDisk int
}

// SmallWrite is a write of less than a page.
type SmallWrite struct {
	// File is the base name of the file.
	File string
	sandbox.Extent
}

// watch follows the changes of files during an Interrupt. The sandbox's supervisor shares it.
type watch struct {
	at      Point
	by      Effect
	pageEnd int
	// killing ends once a process that has reached the point is dead, and seen.Place is set.
	killing sync.WaitGroup

	mu     sync.Mutex
	counts map[sandbox.Verb]int
	// hadData has the paths of the files that the call has written to. It is false for those that were empty before.
	hadData map[string]bool
	seen    Interruption
	isOver  bool
	// fullFile is the path of a shortened write, until the next write to it has failed.
	fullFile string
}

// tempDirName matches the folders that t.TempDir creates, from Host.Folder.
var tempDirName = regexp.MustCompile(`^\d+$`)

// onChange passes the machine's changes to the current watch. Files outside of its folder are those of TestMain.
func (h *Host) onChange(c sandbox.Change) sandbox.Answer {
	name, isInFolder := strings.CutPrefix(c.Path, h.Folder+"/")
	isTempDir := c.Verb == sandbox.Create && tempDirName.MatchString(name)
	isOfMachine := c.Verb == sandbox.Commit || isInFolder && !isTempDir
	if c.Verb == sandbox.Map { // it is no point
		if isOfMachine {
			h.mapsFile.Store(true)
		}
		return sandbox.Proceed
	}

	if w, p := h.watch.Load(), h.watched.Load(); w != nil && p != nil && isOfMachine {
		return w.answer(c, p)
	}
	return sandbox.Proceed
}

// MapsFile reports whether a watched process has had a writable shared mapping of a file in the machine's folder.
func (h *Host) MapsFile() bool { return h.mapsFile.Load() }

func (w *watch) answer(c sandbox.Change, p *process.Process) sandbox.Answer {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.seen.IsKill: // no other goroutine may get further either
		return sandbox.Hold
	case w.isOver:
		return sandbox.Proceed
	case c.Verb == sandbox.Write && c.Path == w.fullFile: // a short count has no error, so programs write the rest
		w.fullFile = ""
		return sandbox.NoSpace
	}

	w.counts[c.Verb]++
	here := Point{Verb: c.Verb, Nth: w.counts[c.Verb]}
	w.seen.Points = append(w.seen.Points, here)
	if c.Verb == sandbox.Write {
		w.noteWrite(c, here)
	}

	if here != w.at {
		return sandbox.Proceed
	}
	return w.interrupt(c, p)
}

// noteWrite adds a write to the long and the small ones. It may be both. The caller holds the lock.
func (w *watch) noteWrite(c sandbox.Change, at Point) {
	file := filepath.Base(c.Path)
	if c.OnKill.Count > 0 {
		long := LongWrite{At: at, File: file, OnKill: c.OnKill.Count, OnFullDisk: c.OnFullDisk.Count}
		w.seen.LongWrites = append(w.seen.LongWrites, long)
	}

	if _, isKnown := w.hadData[c.Path]; !isKnown {
		w.hadData[c.Path] = c.Extent.FileSize > 0
	}
	if n := c.Extent.Length; w.hadData[c.Path] && 0 < n && n < int64(os.Getpagesize()) {
		w.seen.SmallWrites = append(w.seen.SmallWrites, SmallWrite{File: file, Extent: c.Extent})
	}
}

// interrupt answers the change at the point. The caller holds the lock.
func (w *watch) interrupt(c sandbox.Change, p *process.Process) sandbox.Answer {
	w.seen.Change = string(c.Verb)
	if c.Path != "" {
		w.seen.File = filepath.Base(c.Path)
		w.seen.Change += " " + w.seen.File
	}

	if w.by == FailWrite {
		if !c.OnFullDisk.At(w.pageEnd) {
			return sandbox.NoSpace
		}
		w.seen.IsCut = true
		w.fullFile = c.Path
		return sandbox.Proceed
	}

	w.seen.IsCut = c.OnKill.At(w.pageEnd)
	if w.seen.IsCut || w.by == TearAndKill && c.Tear != nil && c.Tear() {
		w.seen.Change = "finish writing " + w.seen.File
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
