//go:build cgo

package canister

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// cacheTrim removes the code of unused modules from a cache directory, down to a limit. It keeps those that were in use
// last: a restart replays their rounds, and an edit may be undone.
//
// Other replicas may share the directory. If one of them needs a removed file, it compiles the module again.
type cacheTrim struct {
	dir       string
	known     []ModuleHash // their files stay, and do not count
	forgotten []ModuleHash // they were in use until now
	limit     uint64       // in bytes
}

type unusedFile struct {
	path     string
	size     uint64
	lastUsed time.Time
}

func (t cacheTrim) run() error {
	files, err := t.unusedFiles()
	if err != nil {
		return err
	}
	slices.SortStableFunc(files, func(a, b unusedFile) int { return b.lastUsed.Compare(a.lastUsed) })

	var errs []error
	var total uint64
	for _, f := range files {
		total += f.size
		if total <= t.limit {
			continue
		}
		for _, path := range []string{f.path, cacheFile{path: f.path}.lockPath()} {
			if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
				errs = append(errs, err)
			}
		}
	}
	return errors.Join(errs...)
}

// unusedFiles lists the files of modules that are not known. It stores the time of last use in those of forgotten ones.
func (t cacheTrim) unusedFiles() (files []unusedFile, _ error) {
	entries, err := os.ReadDir(t.dir)
	if err != nil {
		return nil, err
	}

	now := time.Now()
	for _, entry := range entries {
		belongsTo := func(h ModuleHash) bool { return layout.IsCompiledOf(entry.Name(), h) }
		info, err := entry.Info()
		if err != nil || !layout.IsCompiled(entry.Name()) || slices.ContainsFunc(t.known, belongsTo) {
			continue
		}

		f := unusedFile{path: filepath.Join(t.dir, entry.Name()), size: uint64(info.Size()), lastUsed: info.ModTime()}
		if slices.ContainsFunc(t.forgotten, belongsTo) {
			f.lastUsed = now
			_ = os.Chtimes(f.path, now, now) // after an error, it is only removed earlier
		}
		files = append(files, f)
	}
	return files, nil
}
