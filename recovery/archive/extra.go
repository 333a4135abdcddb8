package archive

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// An extra base only shortens the restores of recent moments, and is deleted once there are newer ones, or the disk is
// full. So nothing else may depend on it: Prune and NeedsBase go by the regular bases. A base without its marker is a
// regular one, so the marker is written before the base, and deleted after it.

// extrasKept is the number of extra bases that a history keeps.
const extrasKept = 2

func extraMarker(base string) string {
	return strings.TrimSuffix(base, filepath.Ext(base)) + extraSuffix
}

func (e entry) isExtra() bool {
	_, err := os.Stat(extraMarker(e.path))
	return err == nil
}

// AddExtraBase is like AddBase for an extra base, and deletes the older extra ones but one. If the history needs it as
// a regular base, it becomes one.
func (w *Writer) AddExtraBase(r *Received) (string, error) {
	if !w.HasBase() || r.Round == w.baseRound {
		return w.AddBase(r)
	}
	path, _, err := w.place(r, true)
	if err != nil {
		return "", err
	}

	bases, err := list(w.folder, basePattern)
	extras := slices.DeleteFunc(bases, func(base entry) bool { return !base.isExtra() })
	for _, base := range extras[:max(len(extras)-extrasKept, 0)] {
		err = errors.Join(err, removeBase(base.path))
	}
	return path, err
}

// RemoveExtraBases deletes the extra bases of all histories, and returns their paths.
func (w *Writer) RemoveExtraBases() (removed []string, err error) {
	histories, err := listHistories(w.dir)
	for _, h := range histories {
		for _, base := range h.bases {
			if !base.isExtra() {
				continue
			}
			if err := removeBase(base.path); err != nil {
				return removed, err
			}
			removed = append(removed, base.path)
		}
	}

	if w.base != nil {
		w.newestRound, w.newestTime = w.baseRound, w.base.ModTime()
	}
	return removed, err
}

// removeBase deletes a base with any marker. The writer and Prune may both delete it.
func removeBase(path string) error {
	if err := removeIfPresent(path); err != nil {
		return err
	}
	return markExtra(path, false)
}

// markExtra creates or deletes the marker of a base.
func markExtra(base string, isExtra bool) error {
	if isExtra {
		return fsutil.WriteFile(extraMarker(base), nil, 0o600)
	}
	return removeIfPresent(extraMarker(base))
}

func removeIfPresent(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// NewestBase returns the round and the time of the current history's newest base of either kind, or zeros.
func (w *Writer) NewestBase() (round uint64, written time.Time) {
	if !w.HasBase() {
		return 0, time.Time{}
	}
	return w.newestRound, w.newestTime
}
