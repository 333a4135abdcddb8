package gobuild

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// hashFiles returns metadata.Source.Files: a hash of the files of all packages outside the standard library, and of the
// linker's variables. Stored modules hold such hashes, so the computation must stay the same in later releases. Like a
// module, the hash does not depend on the checkout's directory.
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

			// The go line of go.mod can change the meaning of the same text, as it does for the variables of a loop.
			line := fmt.Sprintf("%s/%s go%s %x", l.ImportPath, name, l.Module.GoVersion, sha256.Sum256(text))
			lines = append(lines, line)
		}
	}

	slices.Sort(lines) // the order of packages is the go command's choice
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %q", lines, s.linkerVariables))), nil
}
