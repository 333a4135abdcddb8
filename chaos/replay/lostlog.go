package replay

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// LostLogs returns the replica directories, among dir and its direct subdirectories, that had a log and have none now.
// Their checkpoints may lack acknowledged rounds.
func LostLogs(dir string) (lost []string) {
	folders, _ := layout.Replicas(dir) // reading the state reports the error
	for _, folder := range folders {
		// A directory that was restored and never started has no log yet. It is joining, or has never been locked.
		if joined(folder) && layout.Has(folder, layout.LockFile) && !layout.Has(folder, LogFile) {
			lost = append(lost, folder)
		}
	}
	return lost
}

// CanVote reports whether a replica's directory has a log, and the replica has caught up since it last lost its data.
func CanVote(folder string) bool { return joined(folder) && layout.Has(folder, LogFile) }

func joined(folder string) bool {
	var meta struct {
		Joining  string
		Unopened bool
	}
	text, err := os.ReadFile(filepath.Join(folder, layout.MetaFile))
	return err == nil && json.Unmarshal(text, &meta) == nil && meta.Joining == "" && !meta.Unopened &&
		!layout.Has(folder, layout.JoiningFile)
}
