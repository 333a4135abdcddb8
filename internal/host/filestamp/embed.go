package filestamp

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// versionControl has the directories that are never embedded.
var versionControl = []string{".bzr", ".git", ".hg", ".svn"}

// embedded returns the names that a //go:embed pattern matches in dir, and the files that it embeds below them. It
// follows the rules of the go command, which takes too long to run for each poll. The build reports any error.
func embedded(dir, pattern string) (names []string) {
	fsys := os.DirFS(dir)
	glob, withHidden := strings.CutPrefix(pattern, "all:")
	matches, _ := fs.Glob(fsys, glob)

	for _, match := range matches {
		_ = fs.WalkDir(fsys, match, func(name string, e fs.DirEntry, err error) error {
			if err != nil { // such as the dangling link with which Emacs locks a file
				return nil
			}
			if name == match { // a match counts even if it is hidden, or a directory without files
				names = append(names, name)
			}

			isHidden := name != match && !withHidden && strings.ContainsAny(e.Name()[:1], "._")
			isSkipped := isHidden || slices.Contains(versionControl, e.Name())
			switch {
			case e.IsDir() && (isSkipped || isModule(fsys, name)):
				return fs.SkipDir
			case e.Type().IsRegular() && !isSkipped && name != match:
				names = append(names, name)
			}
			return nil
		})
	}
	return names
}

func isModule(fsys fs.FS, dir string) bool {
	_, err := fs.Stat(fsys, path.Join(dir, "go.mod"))
	return err == nil
}
