package archive

import (
	"errors"
	"io/fs"
	"os"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

// A running writer deletes expired files, however far a reader has come. So a reader opens all files before it reads
// any, and reads each through its open handle.

// hasExpired reports whether err means that a listed file has been deleted since. A link that leads nowhere has not.
func hasExpired(path string, err error) bool {
	if !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err = os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// heldFiles are the files that a reader keeps open. They take at most half of the limit of open files.
type heldFiles struct {
	files []*os.File
	limit int
}

// holdHistories lists an archive, and opens its files, the oldest first.
func holdHistories(dir string) (_ []history, held *heldFiles, _ error) {
	// Only a reader that stalls right here can lose all bases that it has listed.
	const attempts = 3
	for attempt := 1; ; attempt++ {
		histories, err := listHistories(dir)
		if err != nil {
			return nil, nil, err
		}

		held = &heldFiles{limit: hostlimit.OpenFiles() / 2}
		isComplete := true
		for i := range histories {
			isComplete = held.add(&histories[i]) && isComplete
		}
		if isComplete || attempt == attempts {
			return histories, held, nil
		}
		held.close()
	}
}

// add opens the files of a history, and removes the expired ones from it. It reports whether there were none.
func (held *heldFiles) add(h *history) (isComplete bool) {
	// Prune deletes bases before segments, and old files first. In the opposite order of kinds, what is left has no hole.
	listed := len(h.segments) + len(h.bases)
	first := 0
	for i := range h.segments {
		if !held.open(&h.segments[i]) {
			first = i + 1
		}
	}
	h.segments = h.segments[first:]

	var bases []entry
	for _, base := range h.bases {
		if held.open(&base) {
			bases = append(bases, base)
		}
	}
	h.bases = bases
	return len(h.segments)+len(h.bases) == listed
}

// open reports false if the file has expired. Any other error comes again when the file is read.
func (held *heldFiles) open(e *entry) bool {
	if len(held.files) >= held.limit {
		_, err := os.Stat(e.path)
		return !hasExpired(e.path, err)
	}

	file, err := os.Open(e.path)
	if err == nil {
		e.held = file
		held.files = append(held.files, file)
	}
	return !hasExpired(e.path, err)
}

func (held *heldFiles) close() {
	for _, file := range held.files {
		_ = file.Close() // it was only read
	}
	held.files = nil
}

// open returns the file, which must be read at explicit offsets. The caller must call done.
func (e entry) open() (file *os.File, done func(), err error) {
	if e.held != nil {
		return e.held, func() {}, nil
	}
	file, err = os.Open(e.path)
	return file, func() { _ = file.Close() }, err
}
