package fsmbuild

import (
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/internal"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/library"
)

// machineFiles returns copies of package machine and of our packages that it imports, by their slash paths below the
// root of a module. The copies import the given raft.
func machineFiles(modulePath, raft string) (map[string][]byte, error) {
	const ownParent = "github.com/lockstep-raft/lockstep/internal/"
	roots := []string{"fsmjudge/machine", "fsmjudge/image", "library"}

	renames := []string{`"` + library.HashicorpRaft + `"`, `raft "` + raft + `"`}
	for _, root := range roots {
		copied := path.Join(modulePath, native.MachineFolder, path.Base(root))
		renames = append(renames, `"`+ownParent+root, `"`+copied)
	}
	imports := strings.NewReplacer(renames...)

	files := map[string][]byte{}
	for _, root := range roots {
		err := fs.WalkDir(internal.Machine, root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(internal.Machine, name)
			copied := importDeclaration.ReplaceAllStringFunc(string(text), imports.Replace)
			files[path.Join(native.MachineFolder, path.Base(root), name[len(root):])] = withOwnLanguage(copied)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}

// These match formatted source. Package library has the path of raft as a string too, which must stay.
var (
	importDeclaration = regexp.MustCompile(`(?m)^import (\([^)]*\)|".*")`)
	buildConstraint   = regexp.MustCompile(`^//go:build (.*)`)
)

// withOwnLanguage lets a file use Lockstep's version of Go, whatever the user's go.mod says.
func withOwnLanguage(text string) []byte {
	line := strings.TrimSpace(gobuild.LanguageVersion)
	if buildConstraint.MatchString(text) {
		return []byte(buildConstraint.ReplaceAllString(text, line+" && ($1)"))
	}
	return []byte(line + "\n\n" + text)
}
