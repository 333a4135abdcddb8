package fsmbuild

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// overlay collects the files that the build adds to the user's source, and the text that it inserts into the user's
// files. The compiler gets them through -overlay, so no file on disk changes.
type overlay struct {
	*gobuild.Inspection
	// serverFields has the paths of the machine's fields that an adapter may leave nil, for machine.Setup.
	serverFields []string
	// files has the added files by their paths. A nil text hides the user's file.
	files map[string][]byte
	// renames has the suffixes that rename a test of the user's. The build cannot do without them.
	renames insertions
	// probes has the probes of kinds, rejections and commits. The build drops them if they do not compile.
	probes insertions
	// inits has the statements of the init function that is added to each package.
	inits map[*gosource.Checked][]string
}

// insertions has the insertions into each of the user's files, by the file's path.
type insertions map[string][]insertion

// insertion is a text and the position at which it is inserted. The text has no newline, so no line moves.
type insertion struct {
	at   token.Position
	text string
}

func newOverlay(in *gobuild.Inspection) *overlay {
	return &overlay{Inspection: in, files: map[string][]byte{}, renames: insertions{}, probes: insertions{},
		inits: map[*gosource.Checked][]string{}}
}

// importPath returns the path of an added package.
func (o *overlay) importPath(folder string) string {
	return path.Join(o.Package.Module.Path, native.MachineFolder, folder)
}

// importOf returns the import declaration for an added package. It prefixes the package's name with "lockstep_".
func (o *overlay) importOf(folder string) string {
	return fmt.Sprintf("import lockstep_%s %q", path.Base(folder), o.importPath(folder))
}

func (all insertions) add(at token.Position, text string) {
	all[at.Filename] = ordered.Add(all[at.Filename], insertion{at, text})
}

// addKindProbe inserts a probe that reports a kind of command before the statement at pos.
func (o *overlay) addKindProbe(pos token.Pos, kind int) {
	o.probes.add(o.Position(o.Source.FileAt(pos).Name.End()), "; "+o.importOf("machine/probe"))
	o.probes.add(o.Position(pos), fmt.Sprintf("lockstep_probe.Kind(%d); ", kind))
}

// watch makes a package variable a part of the state that the checks compare.
func (o *overlay) watch(v *types.Var) {
	o.addInit(v.Pkg(), fmt.Sprintf("lockstep_probe.Watch(%q, &%s)", o.directiveName(v), v.Name()))
}

// directiveName returns the name of v in a directive of the tested package: NAME there, and PACKAGE.NAME elsewhere.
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

// addFile adds a file to a package's directory, under an unused name. In the tested package it is a test file, and so
// sees the names that tests declare.
func (o *overlay) addFile(dir, text string) {
	suffix := ".go"
	if dir == o.Package.Dir {
		suffix = "_test.go"
	}

	for n := 0; ; n++ {
		name := filepath.Join(dir, fmt.Sprint("lockstep_glue", n, suffix))
		if _, err := o.Compiler.ReadFile(name); err != nil && o.files[name] == nil {
			o.files[name] = []byte(gobuild.LanguageVersion + text)
			return
		}
	}
}

// finish adds the glue and the init functions, and returns all files of the overlay, without any probes.
func (o *overlay) finish() (map[string][]byte, error) {
	if err := o.addGlue(); err != nil {
		return nil, err
	}

	for _, p := range o.Source.UserPackages {
		body := strings.Join(o.inits[p], "\n")
		if body == "" {
			continue
		}

		// An unused import would not compile.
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

	var err error
	for name, renames := range o.renames {
		if o.files[name], err = o.edited(name, renames); err != nil {
			return nil, err
		}
	}
	return o.files, nil
}

// withProbes returns the files of finish with o.probes, and with the probes of blocks, which may be nil.
func (o *overlay) withProbes(blocks insertions) (_ map[string][]byte, err error) {
	probes := maps.Collect(maps.All(blocks))
	for name, kinds := range o.probes {
		for _, i := range kinds {
			isSecondImport := blocks[name] != nil && strings.HasSuffix(i.text, o.importOf("machine/probe"))
			if !isSecondImport {
				probes[name] = append(probes[name], i)
			}
		}
	}

	files := maps.Clone(o.files)
	for _, name := range slices.Sorted(maps.Keys(probes)) {
		if files[name], err = o.edited(name, slices.Concat(o.renames[name], probes[name])); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// edited returns the text of a file with insertions. It finds their places by line and column, and not by offset, since
// the analysis may have read cgo's translation of the file. Lines and columns are wrong if such a file has line
// directives of its own.
func (o *overlay) edited(name string, list []insertion) ([]byte, error) {
	text, err := o.Compiler.ReadFile(name)
	if err != nil {
		return nil, err
	}
	file := token.NewFileSet().AddFile(name, -1, len(text))
	file.SetLinesForContent(text)

	var all []native.Insertion
	for _, i := range list {
		if i.at.Line > file.LineCount() || i.at.Column == 0 {
			return nil, fmt.Errorf("%s has changed, or a line directive names it", name)
		}
		all = append(all, native.Insertion{At: file.LineStart(i.at.Line) + token.Pos(i.at.Column-1), Text: i.text})
	}
	return native.Insert(file, text, all), nil
}
