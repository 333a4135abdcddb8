package campaign

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// Folder is a shard's folder.
type Folder struct {
	Dir string
	*Summary
}

// maxDepth is how far below an argument of Merge a shard's folder may lie. CI systems nest artifacts.
const maxDepth = 4

// finder collects the shards' folders, and the doubts about what it cannot read.
type finder struct {
	folders []Folder
	doubts  []string
	// seen has the directories that were searched, by their real paths, with the depth that was left.
	seen map[string]int
}

func (f *finder) doubt(format string, args ...any) {
	f.doubts = append(f.doubts, fmt.Sprintf(format, args...))
}

// searchArgument searches a path that the user gave. It ignores a file, which a shell's pattern may have matched.
func (f *finder) searchArgument(path string) {
	if info, err := os.Stat(path); err != nil {
		f.doubt("%v", err)
	} else if info.IsDir() {
		f.search(path, maxDepth)
	}
}

// search looks for summaries in dir, and depth levels below it.
func (f *finder) search(dir string, depth int) {
	real, err := realPath(dir)
	before, again := f.seen[real]
	if again && before >= depth {
		return
	}
	var entries []os.DirEntry
	if err == nil {
		entries, err = os.ReadDir(dir)
	}
	if err != nil {
		f.doubt("%v", err)
		return
	}
	f.seen[real] = depth
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.Name() == summaryFile && !again:
			f.read(dir)
		case e.Name() == refusedFile && !again:
			f.doubt("a later shard could not use %s, which may hold an earlier campaign; if it does not, remove %s",
				cli.QuoteArg(dir), cli.QuoteArg(path))
		case depth > 0 && !e.Type().IsRegular():
			if info, err := os.Stat(path); err == nil && info.IsDir() {
				f.search(path, depth-1)
			}
		}
	}
}

// read adds the shard in dir.
func (f *finder) read(dir string) {
	s, err := readSummary(dir)
	if err != nil {
		f.doubt("%s cannot be read: %v", cli.QuoteArg(filepath.Join(dir, summaryFile)), err)
		return
	}
	f.add(dir, s)
}

// add adds a shard, and makes its paths relative to the working directory.
func (f *finder) add(dir string, s *Summary) {
	for _, c := range s.Causes {
		for i := range c.Examples {
			e := &c.Examples[i]
			if e.Sequence != "" {
				e.Sequence = filepath.Join(dir, e.Sequence)
				e.Again += " --replay " + cli.QuoteArg(e.Sequence)
			}
			report := filepath.Join(dir, e.Report)
			if info, err := os.Stat(report); err != nil || info.IsDir() || !filepath.IsLocal(e.Report) {
				report = "" // it was not copied with the summary
			}
			e.Report = report
		}
	}
	f.folders = append(f.folders, Folder{Dir: dir, Summary: s})
}

// realPath returns the absolute path of a file, without symbolic links.
func realPath(path string) (string, error) {
	dir, err := os.Getwd()
	if err == nil && !filepath.IsAbs(path) {
		path = dir + string(filepath.Separator) + path // not cleaned, since ".." may follow a link
	}
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}
