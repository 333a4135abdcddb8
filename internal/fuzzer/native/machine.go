package native

import (
	"embed"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/internal"
	"github.com/lockstep-raft/lockstep/internal/library"
)

//go:embed machine
var machineFiles embed.FS

// MachineFolder is the folder in the user's module for the packages that a raft.FSM's test binary gains. The underscore
// hides it from the pattern ./... .
const MachineFolder = "_lockstep"

// MachineFiles returns copies of package machine and of our packages that it imports, by their slash paths below the
// root of a module. The copies import the given raft.
func MachineFiles(modulePath, raft string) (map[string][]byte, error) {
	trees := []struct {
		source fs.FS
		// root is a folder in source, and parent the path of source below ownParent.
		root, parent string
	}{
		{source: machineFiles, root: "machine", parent: "fuzzer/native/"},
		{source: internal.Images, root: "fuzzer/fsmcheck/image"},
		{source: internal.Images, root: "library"},
	}

	renames := []string{`"` + library.HashicorpRaft + `"`, `raft "` + raft + `"`}
	for _, t := range trees {
		copied := path.Join(modulePath, MachineFolder, path.Base(t.root))
		renames = append(renames, `"`+ownParent+t.parent+t.root, `"`+copied)
	}
	imports := strings.NewReplacer(renames...)

	files := map[string][]byte{}
	for _, t := range trees {
		err := fs.WalkDir(t.source, t.root, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(t.source, name)
			copied := importDeclaration.ReplaceAllStringFunc(string(text), imports.Replace)
			files[path.Join(MachineFolder, path.Base(t.root), name[len(t.root):])] = withOwnLanguage(copied)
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

// withOwnLanguage lets a file use the language of the oldest supported toolchain, whatever the user's go.mod says.
func withOwnLanguage(text string) []byte {
	const line = "//go:build go1.26"
	if buildConstraint.MatchString(text) {
		return []byte(buildConstraint.ReplaceAllString(text, line+" && ($1)"))
	}
	return []byte(line + "\n\n" + text)
}
