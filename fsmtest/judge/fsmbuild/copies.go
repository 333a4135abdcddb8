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

// machineFiles returns the source files that the overlay adds to the user's module: copies of package machine, which
// serves the machine in the test binary, and of the Lockstep packages that it imports. The keys are slash paths below
// the module's root. The copies import each other below modulePath, and import raft from the given path.
func machineFiles(modulePath, raft string) (map[string][]byte, error) {
	const module = "github.com/lockstep-raft/lockstep/"
	roots := []struct {
		source fs.FS
		// parent is the path in Lockstep's module of the package that embeds source.
		parent string
		// folder is the name of a directory at the top of source. Its copy has the same name.
		folder string
	}{
		{source: judge.Copied, parent: "fsmtest/judge/", folder: "machine"},
		{source: judge.Copied, parent: "fsmtest/judge/", folder: "image"},
		{source: goprogram.Copied, parent: "goprogram/", folder: "library"},
	}

	renames := []string{`"` + library.HashicorpRaft + `"`, `raft "` + raft + `"`}
	for _, root := range roots {
		copied := path.Join(modulePath, native.MachineFolder, root.folder)
		renames = append(renames, `"`+module+root.parent+root.folder, `"`+copied)
	}
	imports := strings.NewReplacer(renames...)

	files := map[string][]byte{}
	for _, root := range roots {
		sources, err := goprogram.EmbeddedSources(root.source, root.folder)
		if err != nil {
			return nil, err
		}
		for name, text := range sources {
			copied := importDeclaration.ReplaceAllStringFunc(text, imports.Replace)
			files[path.Join(native.MachineFolder, name)] = withGoVersion(copied)
		}
	}
	return files, nil
}

// These match source that gofmt has formatted. Only import declarations are rewritten: package library also has the
// path of raft as a string, which must stay.
var (
	importDeclaration = regexp.MustCompile(`(?m)^import (\([^)]*\)|".*")`)
	buildConstraint   = regexp.MustCompile(`^//go:build (.*)`)
)

// withGoVersion adds a build constraint that lets a file use Lockstep's version of Go, whatever the user's go.mod says.
func withGoVersion(text string) []byte {
	line := strings.TrimSpace(gobuild.LanguageVersion)
	if buildConstraint.MatchString(text) {
		return []byte(buildConstraint.ReplaceAllString(text, line+" && ($1)"))
	}
	return []byte(line + "\n\n" + text)
}
