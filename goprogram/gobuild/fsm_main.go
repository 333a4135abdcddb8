package gobuild

import (
	"bytes"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"slices"
)

// The generated main package imports the user's, and the go command refuses an import of package main. So a package
// main with a raft.FSM gets another name, and its func main never runs.

// renamedMain is the new name. It is as long as "main", so the columns of the source stay. It must be the same for all
// versions of a program, since the saved state of an upgrade has the names of types.
const renamedMain = "Main"

// renameMain renames the root package for the analysis, if it is a package main with a raft.FSM.
func (s *source) renameMain() {
	if s.fsm != nil && s.Root.Name == "main" {
		s.Root.Name = renamedMain
		s.Root.Types.SetName(renamedMain)
	}
}

// withRenamedMain returns an overlay in which all files of a renamed package have its new name.
func (l *linker) withRenamedMain(files overlay) (_ overlay, err error) {
	if !l.isFSM || l.Root.Name != renamedMain {
		return files, nil
	}

	// The go command compares the package clauses of test files too.
	files = maps.Clone(files)
	for _, path := range TestFiles(l.Root.Dir) {
		files[path] = []byte("package " + renamedMain + "\n")
	}

	for _, name := range append(slices.Clone(l.Root.GoFiles), filepath.Base(adapterPath(l.Code))) {
		path := filepath.Join(l.Root.Dir, name)
		text, replaced := files[path]
		if !replaced {
			if text, err = l.settings.readFile(path); err != nil {
				return nil, err
			}
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.PackageClauseOnly)
		if err != nil {
			return nil, err
		}

		// The go command refuses //go:debug outside package main.
		header := bytes.ReplaceAll(text[:file.Name.Pos()-file.FileStart], []byte("//go:debug"), []byte("// go:debug"))
		files[path] = slices.Concat(header, []byte(renamedMain), text[file.Name.End()-file.FileStart:])
	}
	return files, nil
}
