package gobuild

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// hashFiles returns metadata.Source.Files. Stored modules hold its results, so they must stay the same in later
// releases. Like a module, it does not depend on the checkout's directory.
func hashFiles(all []*gosource.Listed, s *settings) (string, error) {
	var lines []string
	for _, l := range all {
		if l.Module == nil {
			continue
		}
		for _, name := range slices.Concat(l.GoFiles, l.SFiles, l.EmbedFiles) {
			text, err := s.readFile(fsutil.Resolve(l.Dir, name))
			if err != nil {
				return "", err
			}

			// The go line selects the meaning of the text, as for the variables of a loop.
			line := fmt.Sprintf("%s/%s go%s %x", l.ImportPath, name, l.Module.GoVersion, sha256.Sum256(text))
			lines = append(lines, line)
		}
	}

	slices.Sort(lines) // the order of packages is the go command's choice
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q", lines, s.variables))), nil
}
