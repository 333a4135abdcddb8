package session

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// ReplayedRemoval applies entries, restarts, and applies them again. It fails with a Hazard if that removes a folder
// which seems to be for the server's files: entries create it but leave it empty, and both a start and Restore keep it.
// It only reads the disk.
type ReplayedRemoval struct{ Entries []Op }

func (op ReplayedRemoval) run(s *Session) *Failure {
	created, f := op.createFolders(s)
	if f != nil || len(created) == 0 {
		return f
	}
	live := openFolders(created)
	defer live.close()
	if f := (Restart{}).run(s); f != nil {
		return f
	}

	// A folder that one entry both removes and creates is temporary.
	var removed []string
	kept := live.inPlace()
	for _, entry := range op.Entries {
		if f := entry.run(s); f != nil {
			return f
		}
		for _, path := range kept {
			if _, err := os.Lstat(path); os.IsNotExist(err) && !slices.Contains(removed, path) {
				removed = append(removed, path)
			}
		}
	}

	// An entry may have moved it back. And if Restore replaces it, all of its contents come from the log.
	replaced := openFolders(slices.DeleteFunc(removed, live.isInPlace))
	defer replaced.close()
	if f := s.runParts([]Op{Snapshot{}, Restore{}}); f != nil {
		return f
	}
	if lost := replaced.inPlace(); len(lost) > 0 {
		return newFailure(Hazard, protocol.Apply, lost[0]+": removed in the replay, and then created again")
	}
	return nil
}

func (op ReplayedRemoval) print(st *Story) {
	st.Print(op.Entries...)
	st.Print(Restart{})
}

// createFolders applies the entries, and returns the folders that they leave. It returns none for a machine that fills
// such folders itself, in this log or an earlier one.
func (op ReplayedRemoval) createFolders(s *Session) (created []string, _ *Failure) {
	h := s.host
	initial := foldersIn(h.Folder)
	for _, entry := range op.Entries {
		if f := entry.run(s); f != nil {
			return nil, f
		}

		created = nil
		for path, hasFiles := range foldersIn(h.Folder) {
			if _, isOld := initial[path]; !isOld {
				created = append(created, path)
				h.fillsFolders = h.fillsFolders || hasFiles
			}
		}
		if h.fillsFolders {
			return nil, nil
		}
	}
	return created, nil
}

// foldersIn returns the folders of a tree, and whether each holds anything but folders.
func foldersIn(root string) map[string]bool {
	hasFiles := map[string]bool{}
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error { // it returns no error
		if err == nil && entry.IsDir() {
			hasFiles[path] = false
		} else if err == nil {
			hasFiles[filepath.Dir(path)] = true
		}
		return nil
	})
	return hasFiles
}

// folders keeps directories open, by their paths, so that no new one gets the inode of one that was removed.
type folders map[string]*os.File

func openFolders(paths []string) folders {
	const most = 64
	all := folders{}
	for _, path := range slices.Sorted(slices.Values(paths))[:min(len(paths), most)] {
		if dir, err := os.Open(path + "/."); err == nil { // the suffix refuses any other file
			all[path] = dir
		}
	}
	return all
}

func (all folders) close() {
	for _, dir := range all {
		dir.Close()
	}
}

// isInPlace reports whether a path still names the folder that was opened.
func (all folders) isInPlace(path string) bool {
	opened, _ := all[path].Stat() // SameFile is false for nil
	current, _ := os.Lstat(path)
	return os.SameFile(opened, current)
}

// inPlace returns all such paths, in order.
func (all folders) inPlace() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(path string) bool { return !all.isInPlace(path) })
}
