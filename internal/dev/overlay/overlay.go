package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Edit replaces the text From by To in File. From must occur in the file exactly once.
type Edit struct{ File, From, To string }

// Apply returns the contents of the edited files, by path. The edits' files are relative to root.
func Apply(root string, edits []Edit) (map[string]string, error) {
	files := map[string]string{}
	for _, e := range edits {
		path := filepath.Join(root, e.File)
		text, edited := files[path]
		if !edited {
			original, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(original)
		}
		if n := strings.Count(text, e.From); n != 1 {
			return nil, fmt.Errorf("%s has %q %d times, want once", e.File, e.From, n)
		}
		files[path] = strings.Replace(text, e.From, e.To, 1)
	}
	return files, nil
}

// Write stores replaced or added files in dir, and returns the path to pass to -overlay.
func Write(dir string, files map[string]string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, text := range files {
		if path, err = filepath.Abs(path); err != nil {
			return "", err
		}
		stored := filepath.Join(dir, fmt.Sprintf("%d.go.txt", len(replace))) // ./... must not find a package here
		if err := os.WriteFile(stored, []byte(text), 0o644); err != nil {
			return "", err
		}
		replace[path] = stored
	}
	text, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always encode
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o644)
}
