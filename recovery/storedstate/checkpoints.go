package storedstate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

const folderHint = "name a checkpoint, a folder of checkpoints, or the data folder of a replica or a cluster"

// ErrNoCheckpoint marks a folder without checkpoints.
var ErrNoCheckpoint = errors.New("there is no checkpoint: " + folderHint)

// Checkpoints returns the paths of the checkpoints at or in dir, and separately those of the quarantined ones. If there
// are neither, the error matches ErrNoCheckpoint.
func Checkpoints(dir string) (found, quarantined []string, err error) {
	if info, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) || err == nil && !info.IsDir() {
		return nil, nil, fmt.Errorf("%q is not a folder: %s", dir, folderHint)
	}
	folders, err := replicadir.List(dir)
	if err != nil {
		return nil, nil, err
	}
	for _, folder := range folders {
		f, q, err := checkpointsOf(folder.Path)
		isClosed := folder.Path != dir && !layout.Has(dir, layout.ClusterFile) && errors.Is(err, fs.ErrPermission)
		if isClosed && !layout.IsCheckpointName(filepath.Base(folder.Path)) { // nothing shows that it is a replica
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		found, quarantined = append(found, f...), append(quarantined, q...)
	}
	if len(found)+len(quarantined) == 0 {
		return nil, nil, fmt.Errorf("%s: %w", dir, ErrNoCheckpoint)
	}
	return found, quarantined, nil
}

// NewestCheckpoint returns the checkpoint with the highest log index at or in dir. Unlike Find, it reads no log. It
// skips a checkpoint that cannot be opened, with a note, but fails on one of another format version.
func NewestCheckpoint(dir string) (path string, notes []string, err error) {
	paths, _, err := Checkpoints(dir)
	if err != nil {
		return "", nil, err
	}
	var f finder
	opened := f.openCheckpoints(paths)
	if err := f.otherVersion(); err != nil {
		return "", nil, err
	}
	if len(opened) == 0 {
		return "", nil, f.noneOpens(dir)
	}
	return opened[0].checkpoint, f.Notes, nil
}

// checkpointsOf lists the checkpoints in a folder and in its subfolder for checkpoints, or else the folder itself if it
// is a checkpoint. Only the prefix of a name counts, since users rename their copies.
func checkpointsOf(folder string) (found, quarantined []string, err error) {
	for _, dir := range []string{folder, filepath.Join(folder, layout.CheckpointsDir)} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return nil, nil, err
		}
		for _, e := range entries {
			switch path := filepath.Join(dir, e.Name()); {
			case !e.IsDir():
			case strings.HasPrefix(e.Name(), layout.CheckpointPrefix):
				found = append(found, path)
			case strings.HasPrefix(e.Name(), layout.QuarantinePrefix):
				quarantined = append(quarantined, path)
			}
		}
	}
	if len(found)+len(quarantined) == 0 && isCheckpoint(folder) {
		found = []string{folder}
	}
	return found, quarantined, nil
}

// isCheckpoint reports whether dir has a manifest or, in case that is lost, a checkpoint's name, and holds no replica.
func isCheckpoint(dir string) bool {
	folders, _ := replicadir.List(dir) // the caller has read dir
	looksLikeOne := layout.Has(dir, layout.ManifestFile) || layout.IsCheckpointName(filepath.Base(dir))
	return looksLikeOne && !slices.ContainsFunc(folders, isReplica)
}

// skipped begins the note about a checkpoint that cannot be opened.
const skipped = "skipped: "

// openCheckpoints returns a candidate for each checkpoint that opens, highest index first, and notes the others.
func (f *finder) openCheckpoints(paths []string) (opened []candidate) {
	for _, path := range slices.Backward(paths) { // a merged checkpoint sorts after the one that it supersedes
		m, err := replicadir.ReadManifest(path)
		if err == nil {
			opened = append(opened, candidate{checkpoint: path, term: m.Term, index: m.Index,
				round: m.Round, cluster: clusterID{name: m.Cluster}})
		} else if _, gone := os.Stat(path); !errors.Is(gone, fs.ErrNotExist) { // a running replica removes them
			f.noteCorrupt(skipped+"%v", err)
			f.unusable = append(f.unusable, err)
		}
	}
	slices.SortStableFunc(opened, func(a, b candidate) int { return cmp.Compare(b.index, a.index) })
	return opened
}

// otherVersion returns the error of a checkpoint that has another format version, or nil.
func (f *finder) otherVersion() error {
	if i := slices.IndexFunc(f.unusable, snapshot.IsOtherVersion); i >= 0 {
		return f.unusable[i]
	}
	return nil
}

// noneOpens returns the error for a folder in which no checkpoint could be opened.
func (f *finder) noneOpens(dir string) error {
	switch len(f.unusable) {
	case 0:
		return fmt.Errorf("%s: %w", dir, ErrNoCheckpoint)
	case 1:
		f.Notes = slices.DeleteFunc(f.Notes, func(note string) bool { return strings.HasPrefix(note, skipped) })
		return f.unusable[0]
	}
	text := fmt.Sprintf("%s: none of its %d checkpoints can be opened; see: cluster verify %[1]s", dir, len(f.unusable))
	if slices.ContainsFunc(f.unusable, snapshot.IsDamage) {
		return &corruptError{text}
	}
	return errors.New(text)
}
