package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

const (
	lockFile      = "archive.lock"
	partialDir    = ".partial"
	abandonedFile = "abandoned"
	extraSuffix   = ".extra"
)

// The first group of each pattern is the number by which one writer orders such entries.
var (
	historyPattern = regexp.MustCompile(`^(\d{4,18})-\d{8}T\d{6}Z$`)
	segmentPattern = regexp.MustCompile(`^(\d{8,18})\.rounds$`)
	basePattern    = regexp.MustCompile(`^(\d{12,18})-[0-9a-f]{8}\.backup$`)
)

func historyName(number uint64, began time.Time) string {
	return fmt.Sprintf("%04d-%s", number, began.UTC().Format(moment.Stamp))
}

func segmentName(number uint64) string { return fmt.Sprintf("%08d.rounds", number) }

func baseName(round uint64, checksum uint32) string {
	return fmt.Sprintf("%012d-%08x.backup", round, checksum)
}

// entry is a file or folder with the number in its name.
type entry struct {
	path   string
	number uint64
	// held is the open file, or nil. It stays readable after it has expired.
	held *os.File
}

// list returns the entries of dir that match a pattern, in order.
func list(dir string, pattern *regexp.Regexp) (found []entry, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if parts := pattern.FindStringSubmatch(e.Name()); parts != nil {
			number, _ := strconv.ParseUint(parts[1], 10, 64) // the pattern bounds it
			found = append(found, entry{path: filepath.Join(dir, e.Name()), number: number})
		}
	}
	slices.SortStableFunc(found, func(a, b entry) int { return cmp.Compare(a.number, b.number) })
	return found, err
}

// history lists the files of a history.
type history struct {
	entry
	bases, segments []entry
	isAbandoned     bool
	// unreadable is set for a link that leads nowhere.
	unreadable error

	// scanned has the summaries of the segments, once they are read.
	scanned []segment
	// line is the same for histories that have the same rounds wherever they overlap. It is set by sortHistories.
	line int
}

// listHistories returns the histories in dir by their numbers, or dir itself if it is a history's folder.
func listHistories(dir string) (histories []history, err error) {
	folders, err := list(dir, historyPattern)
	if err != nil {
		return nil, err
	}
	if isHistory(dir) {
		folders = []entry{{path: dir}}
	}

	for _, folder := range folders {
		// The bases come first: a running writer adds a base only after the segment that reaches it.
		// The marker comes before both, since it expires last.
		h := history{entry: folder, isAbandoned: layout.Has(folder.path, abandonedFile)}
		if h.bases, err = list(h.path, basePattern); err == nil {
			h.segments, err = list(h.path, segmentPattern)
		}

		switch {
		case hasExpired(h.path, err):
			continue
		case errors.Is(err, fs.ErrNotExist):
			h.unreadable = fmt.Errorf("the history %s cannot be read: it is a link to a missing folder", h.path)
		case err != nil:
			return nil, err
		}
		histories = append(histories, h)
	}
	return histories, nil
}

func isHistory(dir string) bool {
	segments, _ := list(dir, segmentPattern) // an unreadable folder is reported by its next reader
	return len(segments) > 0
}

// Is reports whether path is an archive, or the folder of one history.
func Is(path string) bool {
	histories, _ := list(path, historyPattern) // as in isHistory
	_, err := os.Stat(filepath.Join(path, lockFile))
	return err == nil || len(histories) > 0 || isHistory(path)
}
