package fsmbuild

import (
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge"
	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// machineFiles returns copies of package machine and of our packages that it imports, by their slash paths below the
// root of a module. The copies import the given raft.
func machineFiles(modulePath, raft string) (map[string][]byte, error) {
	const module = "github.com/lockstep-raft/lockstep/"
	roots := []struct {
		source fs.FS
		// parent is the folder of the package that embeds source, and folder is below it.
		parent, folder string
	}{
		{source: judge.Copied, parent: "fsmtest/judge/", folder: "machine"},
		{source: judge.Copied, parent: "fsmtest/judge/", folder: "image"},
		{source: goprogram.Copied, parent: "goprogram/", folder: "library"},
	}

	renames := []string{`"` + library.HashicorpRaft + `"`, `raft "` + raft + `"`}
	for _, root := range roots {
		copied := path.Join(modulePath, native.MachineFolder, path.Base(root.folder))
		renames = append(renames, `"`+module+root.parent+root.folder, `"`+copied)
	}
	imports := strings.NewReplacer(renames...)

	files := map[string][]byte{}
	for _, root := range roots {
		err := fs.WalkDir(root.source, root.folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root.source, name)
			copied := importDeclaration.ReplaceAllStringFunc(string(text), imports.Replace)
			files[path.Join(native.MachineFolder, path.Base(root.folder), name[len(root.folder):])] = withOwnLanguage(copied)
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
