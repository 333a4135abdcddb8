package filestamp

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// Input is a file or directory that a build reads. It need not exist.
type Input struct {
	Path string
	// Embed, unless it is "", is a //go:embed pattern of the package in Path. The input is then the set of names that
	// it matches, without the contents of those files.
	Embed string
}

// Watch follows the inputs of a build. It is not safe for concurrent use.
type Watch struct {
	list func() []Input
	// marked has the stamps from before the last build, and seen those of the last poll.
	marked, seen Stamps
	// isStale is set once the last build is known to be out of date, even if the change has been undone since.
	isStale bool
}

// NewWatch returns a Watch of the inputs that list returns. An input stays watched once it has been listed, since an
// error in the source can hide inputs. The first Poll asks for a build.
func NewWatch(list func() []Input) *Watch {
	return &Watch{list: list, marked: Stamps{}, isStale: true}
}

// Resume returns a Watch that goes on from the result of Marked. Without any stamps, it is like NewWatch.
func Resume(list func() []Input, marked Stamps) *Watch {
	if len(marked) == 0 {
		return NewWatch(list)
	}
	return &Watch{list: list, marked: marked}
}

// Marked returns the stamps from before the last build.
func (w *Watch) Marked() Stamps { return maps.Clone(w.marked) }

// Mark notes that a build begins.
func (w *Watch) Mark() {
	// The stamps precede the list. A file that appears after the list then changes the stamp of its directory.
	for isComplete := false; !isComplete; isComplete = !w.Extend() {
		w.marked = w.marked.again()
	}
	w.isStale = false
}

// Extend lists the inputs again, and reports whether any are new. Those count as changed.
func (w *Watch) Extend() (grown bool) {
	for _, input := range w.list() {
		if _, isKnown := w.marked[input]; !isKnown {
			w.marked[input] = ""
			grown = true
		}
	}
	return grown
}

// HasChanged reports whether an input has changed since Mark.
func (w *Watch) HasChanged() bool {
	w.seen = w.marked.again()
	w.isStale = w.isStale || !maps.Equal(w.seen, w.marked)
	return w.isStale
}

// Poll is like HasChanged, but waits for a poll without a further change. By then an editor has saved all files.
func (w *Watch) Poll() bool {
	last := w.seen
	return w.HasChanged() && maps.Equal(w.seen, last)
}

// Stamps has a stamp for each input.
type Stamps map[Input]string

// again returns the current stamps of the same inputs.
func (s Stamps) again() Stamps {
	now := Stamps{}
	for input, before := range s {
		now[input] = input.stamp(before)
	}
	return now
}

// LongestTick is the coarsest step of a file system's clock, that of FAT.
const LongestTick = 2 * time.Second

// Changed returns the time at which a file or its attributes have last changed. For a missing one, that is now.
func Changed(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Now()
	}
	_, changed := changeOf(info)
	return changed
}

// fileStamp is stamp for a file. A second edit within one tick of the clock would leave its attributes as they are, so
// the stamp of a recent file has a hash of its contents. It keeps that hash for as long as the attributes stay.
func fileStamp(path string, info fs.FileInfo, before string) string {
	inode, changed := changeOf(info)
	stamp := fmt.Sprint(info.Size(), info.Mode(), info.ModTime().UnixNano(), inode, changed.UnixNano())

	isRecent := time.Since(changed) < LongestTick
	if info.Mode().IsRegular() && (isRecent || strings.HasPrefix(before, stamp+" ")) {
		contents, err := os.ReadFile(path)
		stamp += fmt.Sprintf(" %x %v", sha256.Sum256(contents), err)
	}
	return stamp
}

// stamp returns a text that changes with each edit of a file, and with each new or removed entry of a directory. before
// is its last result, or "".
func (in Input) stamp(before string) string {
	if in.Embed != "" {
		return strings.Join(embedded(in.Path, in.Embed), "\x00")
	}

	info, err := os.Stat(in.Path)
	switch {
	case err != nil:
		return err.Error()
	case !info.IsDir():
		return fileStamp(in.Path, info, before)
	}

	// A directory's own time also changes with each temporary file of an editor.
	entries, err := os.ReadDir(in.Path)
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		name := e.Name()
		return strings.ContainsAny(name[:1], ".#") || strings.HasSuffix(name, "~") || strings.HasSuffix(name, "_test.go")
	})
	return fmt.Sprint(entries, err)
}
