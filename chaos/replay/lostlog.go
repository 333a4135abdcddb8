package replay

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// LostLogs returns the replica directories at or under dir that had a log and have none now. Their checkpoints may lack
// acknowledged rounds.
func LostLogs(dir string) (lost []string) {
	entries, _ := os.ReadDir(dir) // reading the state reports the error
	folders := []string{dir}
	for _, e := range entries {
		folders = append(folders, filepath.Join(dir, e.Name()))
	}
	for _, folder := range folders {
		has := func(name string) bool {
			_, err := os.Stat(filepath.Join(folder, name))
			return err == nil
		}
		// A directory that was restored and never started has no log yet. It is joining, or has never been locked.
		var meta struct {
			Joining  string
			Unopened bool
		}
		text, err := os.ReadFile(filepath.Join(folder, "node.json"))
		if err == nil && json.Unmarshal(text, &meta) == nil && meta.Joining == "" && !meta.Unopened &&
			has("lock") && !has("joining") && !has(LogFile) {
			lost = append(lost, folder)
		}
	}
	return lost
}
