package fsmbuild

import (
	"fmt"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/gosource"
)

// overlay collects the changes to the user's source.
type overlay struct {
	*gobuild.Inspection
	// files has the added files by their paths.
	files map[string][]byte
	// insertions has those for each of the user's files, and inits the statements for an added file in each package.
	insertions map[string][]insertion
	inits      map[*gosource.Checked][]string
}

// insertion is a text without a newline, and its place.
type insertion struct {
	at   token.Position
	text string
}

func newOverlay(in *gobuild.Inspection) *overlay {
	return &overlay{Inspection: in, files: map[string][]byte{}, insertions: map[string][]insertion{},
		inits: map[*gosource.Checked][]string{}}
}

// importPath returns the path of an added package.
func (o *overlay) importPath(folder string) string {
	return path.Join(o.Package.Module.Path, native.MachineFolder, folder)
}

// importOf returns the import of an added package. Its name is "lockstep_" and that of the package.
func (o *overlay) importOf(folder string) string {
	return fmt.Sprintf("import lockstep_%s %q", path.Base(folder), o.importPath(folder))
}

func (o *overlay) insert(pos token.Pos, text string) {
	at := o.Position(pos)
	if edit := (insertion{at, text}); !slices.Contains(o.insertions[at.Filename], edit) {
		o.insertions[at.Filename] = append(o.insertions[at.Filename], edit)
	}
}

// reportKind makes the statement at pos report a kind of command.
func (o *overlay) reportKind(pos token.Pos, kind int) {
	o.insert(o.Source.FileAt(pos).Name.End(), "; "+o.importOf("machine/probe"))
	o.insert(pos, fmt.Sprintf("lockstep_probe.Kind(%d); ", kind))
}

// watch makes a package variable a part of the machine's state.
func (o *overlay) watch(v *types.Var) {
	o.addInit(v.Pkg(), fmt.Sprintf("lockstep_probe.Watch(%q, &%s)", o.directiveName(v), v.Name()))
}

// directiveName returns the name by which a directive beside lockstepFSM knows v.
func (o *overlay) directiveName(v *types.Var) string {
	if o.Source.CheckedOf(v.Pkg()).Dir == o.Package.Dir {
		return v.Name()
	}
	return v.Pkg().Name() + "." + v.Name()
}

// addInit adds a statement to the initialization of one of the user's packages.
func (o *overlay) addInit(pkg *types.Package, statement string) {
	own := o.Source.CheckedOf(pkg)
	o.inits[own] = append(o.inits[own], statement)
}

// addFile adds a file to a package's directory, under a name that is free. In the inspected one it is a test file, and
// so sees the names that tests declare.
func (o *overlay) addFile(dir, text string) {
	suffix := ".go"
	if dir == o.Package.Dir {
		suffix = "_test.go"
	}

	for n := 0; ; n++ {
		name := filepath.Join(dir, fmt.Sprint("lockstep_glue", n, suffix))
		if _, err := o.Compiler.ReadFile(name); err != nil && o.files[name] == nil {
			o.files[name] = []byte(native.LanguageVersion + text)
			return
		}
	}
}

// finish adds the glue, and returns all files.
func (o *overlay) finish() (map[string][]byte, error) {
	if err := o.addGlue(); err != nil {
		return nil, err
	}

	for _, p := range o.Source.Users {
		body := strings.Join(o.inits[p], "\n")
		if body == "" {
			continue
		}
		header := "package " + p.Types.Name() + "\n\n"
		for _, folder := range []string{"machine/probe", hookFolder} {
			if strings.Contains(body, "lockstep_"+path.Base(folder)+".") {
				header += o.importOf(folder) + "\n"
			}
		}
		if p.Types == o.Function.Pkg() {
			header += "import lockstep_testing \"testing\"\n"
		}
		o.addFile(p.Dir, header+"\nfunc init() {\n"+body+"\n}\n")
	}

	for name, insertions := range o.insertions {
		if err := o.edit(name, insertions); err != nil {
			return nil, err
		}
	}
	return o.files, nil
}

// edit adds the copy of a file with insertions. It goes by lines and columns, since the analysis may have read the
// translation of cgo.
func (o *overlay) edit(name string, insertions []insertion) error {
	text, err := o.Compiler.ReadFile(name)
	if err != nil {
		return err
	}
	file := token.NewFileSet().AddFile(name, -1, len(text))
	file.SetLinesForContent(text)

	var all []native.Insertion
	for _, i := range insertions {
		if i.at.Line > file.LineCount() {
			return fmt.Errorf("%s has changed", name)
		}
		all = append(all, native.Insertion{At: file.LineStart(i.at.Line) + token.Pos(i.at.Column-1), Text: i.text})
	}
	o.files[name] = native.Insert(file, text, all)
	return nil
}
