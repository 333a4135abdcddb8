package drillcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/chaos/report"
)

// The names of the JSON files of `cluster drill` and its subcommands.
const (
	drillsJSON  = "drills.json"
	restoreJSON = "restore.json"
	raftJSON    = "raft.json"
)

// reportFolder is the directory of --out. If Dir is empty, its methods do nothing.
type reportFolder struct {
	Dir string
	// JSON is the name of the result's file. It tells the report of this command from that of another.
	JSON string
}

// Clear creates the directory, and removes the report of an earlier drill: if this drill is killed, the old verdict
// must not be mistaken for its result. It rejects a directory that holds any other kind of report.
func (f reportFolder) Clear() error {
	if f.Dir == "" {
		return nil
	}
	if err := os.MkdirAll(f.Dir, 0o755); err != nil {
		return err
	}
	page, result := filepath.Join(f.Dir, report.PageFile), filepath.Join(f.Dir, f.JSON)
	if _, err := os.Stat(result); err == nil {
		return errors.Join(os.RemoveAll(page), os.Remove(result))
	}
	if _, err := os.Stat(page); err == nil {
		return fmt.Errorf("%s is not a report of this command: name another directory", page)
	}
	return nil
}

// Write writes a result as JSON and as a page. It returns the page's path, or "" if there is none.
func (f reportFolder) Write(result interface{ WritePage(io.Writer) error }) (string, error) {
	if f.Dir == "" {
		return "", nil
	}
	var page bytes.Buffer
	text, err := json.MarshalIndent(result, "", "  ")
	if err = errors.Join(err, result.WritePage(&page)); err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(f.Dir, f.JSON), append(text, '\n'), 0o644); err != nil {
		return "", err
	}
	path := filepath.Join(f.Dir, report.PageFile)
	if err := os.WriteFile(path, page.Bytes(), 0o644); err != nil {
		return "", err
	}
	return path, nil
}
