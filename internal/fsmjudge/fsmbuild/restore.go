package fsmbuild

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/gosource"
)

// skipOption is a field of raft.Config.
const skipOption = "NoSnapshotRestoreOnStart"

// setsSkipOption matches an assignment to that field, or its value in a literal, outside of a line comment.
var setsSkipOption = regexp.MustCompile(`(?m)^[^/\n]*\b` + skipOption + `\s*(?::|=)\s*([^\s=,}]+)`)

// skipsRestoreOnStart reports whether the user's server may start its machine without Restore.
//
// The server often imports the machine's package, and is then not in the build. So this searches the text of the
// module's other files too, and counts those that import it. It misses an option that a third package sets, and takes
// any value but false for true.
func skipsRestoreOnStart(in *gobuild.Inspection) (skips bool) {
	imports := [][]byte{[]byte(strconv.Quote(in.Package.ImportPath))}
	for _, m := range in.Machines() {
		imports = append(imports, []byte(strconv.Quote(m.Type.Obj().Pkg().Path())))
	}

	sets := func(path string) bool {
		text, _ := in.Compiler.ReadFile(path) // a file that cannot be read is not compiled either
		if !bytes.Contains(text, []byte(skipOption)) {
			return false
		}
		isInBuild := slices.ContainsFunc(in.Source.Users, func(p *gosource.Checked) bool {
			return p.Dir == filepath.Dir(path) && p.ImportPath != in.Raft
		})
		isServer := slices.ContainsFunc(imports, func(quoted []byte) bool { return bytes.Contains(text, quoted) })
		isSet := func(match [][]byte) bool { return string(match[1]) != "false" }
		return (isInBuild || isServer) && slices.ContainsFunc(setsSkipOption.FindAllSubmatch(text, -1), isSet)
	}

	for _, module := range modulesOf(in) {
		_ = fs.WalkDir(os.DirFS(module.Dir), ".", func(path string, e fs.DirEntry, err error) error { // it returns none
			switch {
			case err != nil || path == ".":
			case e.IsDir() && isOutsideModule(e.Name()):
				return fs.SkipDir
			case strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
				skips = skips || sets(filepath.Join(module.Dir, path))
			}
			return nil
		})
	}
	return skips
}

// isOutsideModule reports whether the pattern ./... leaves out a directory with this name.
func isOutsideModule(name string) bool {
	return name == "vendor" || name == "testdata" || name[0] == '.' || name[0] == '_'
}
