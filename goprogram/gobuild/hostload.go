package gobuild

import (
	"context"
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// The test binary of a raft.FSM has edited copies of the user's files. So this file loads the source for the host
// without compiling the user's packages: they would be compiled twice.

// Toolchain is a go command with changes to its standard library.
type Toolchain struct {
	// Go is the path of the go command.
	Go string
	// Env has further variables for its environment, as NAME=VALUE.
	Env []string
}

// withHostSettings returns a context whose go commands build for the host, as o asks. Its settings stay valid as long
// as the folder o.Scratch exists.
func withHostSettings(ctx context.Context, dir string, o InspectOptions) (context.Context, error) {
	s := *settingsOf(ctx) // the original may be used again, for another toolchain
	s.forHost = true
	discovers := o.Discover && o.Borrow == NoBorrowing && !s.declarations(dir).hasNative()
	s.withoutTests = o.Module != nil || discovers
	s.env = slices.Clone(s.env)
	ctx = context.WithValue(ctx, settingsKey{}, &s)

	// Profile-guided optimization would compile all dependencies again.
	s.args = append(slices.Clone(s.args), "-pgo=off")

	// The first copy of go.mod lasts only as long as withSettings.
	if s.updatesGoMod {
		if err := s.copyGoMod(o.Scratch); err != nil {
			return nil, err
		}
	}

	env, err := readToolchain(ctx, dir)
	if err != nil {
		return ctx, nil // go list fails too, and explains why
	}
	if !isGoCacheWritable(ctx) {
		s.env = append(s.env, "GOCACHE="+filepath.Join(o.Scratch, "gocache"))
		s.warnings = append(slices.Clone(s.warnings), temporaryCacheWarning)
	}
	if o.Toolchain == nil {
		return ctx, nil
	}

	t, err := o.Toolchain(env.GOROOT, env.GOVERSION)
	if err != nil {
		return nil, err
	}
	s.goPath = t.Go
	s.env = append(s.env, t.Env...)
	return ctx, nil
}

// readToolchain returns the directory and the version of the Go that builds the packages in dir.
func readToolchain(ctx context.Context, dir string) (env struct{ GOROOT, GOVERSION string }, err error) {
	err = readGoJSON(ctx, dir, &env, "env", "-json", "GOROOT", "GOVERSION")
	return env, err
}

// listWithTests is like list, for the packages of the test binary. Their GoFiles are those that the compiler gets.
func listWithTests(ctx context.Context, dir string) ([]*gosource.Listed, error) {
	all, err := listVariants(ctx, dir)
	if err != nil {
		return nil, err
	}
	return all, compileLibraries(ctx, dir, all)
}

// listVariants lists the packages of the test binary, and compiles none.
//
// The go command compiles the package again with its test files, and also each package between it and an external test.
// It lists such a variant as "PATH [ROOT.test]". A binary has either the variant or the plain package, so the variant
// takes the plain path here, and imports need no ImportMap.
func listVariants(ctx context.Context, dir string) (all []*gosource.Listed, err error) {
	listed, err := list(ctx, dir, "-e", "-export=false", fmt.Sprint("-test=", !settingsOf(ctx).withoutTests))
	if err != nil {
		return nil, err
	}

	hasVariant := map[string]bool{}
	for _, l := range listed {
		if path, _, isVariant := strings.Cut(l.ImportPath, " ["); isVariant {
			hasVariant[path] = true
		}
	}

	for _, l := range listed {
		isTestMain := l.Name == "main" && strings.HasSuffix(l.ImportPath, ".test") && len(hasVariant) > 0
		if hasVariant[l.ImportPath] || isTestMain {
			continue
		}
		l.ImportPath, _, _ = strings.Cut(l.ImportPath, " [")
		for i, path := range l.Imports {
			l.Imports[i], _, _ = strings.Cut(path, " [")
		}
		all = append(all, l)
	}
	return all, nil
}

// compileLibraries compiles the packages in all that are not the user's, and sets their Export. It also compiles the
// user's packages that use cgo, and adds cgo's output to their GoFiles: only that translation can be type-checked.
func compileLibraries(ctx context.Context, dir string, all []*gosource.Listed) error {
	// "unsafe" keeps the list of packages from being empty, which would mean the current directory.
	args := slices.Concat(listFlags, []string{"-e", "-compiled", "-json=CompiledGoFiles", "-deps", "unsafe"})
	for _, l := range all {
		if l.Error == nil && (!l.IsUsers() || len(l.CgoFiles) > 0) {
			args = append(args, l.ImportPath)
		}
	}
	out, err := goCommand(ctx, dir, "list", args...)
	if err != nil {
		return err
	}
	compiled, err := decodeListed(out)

	byPath := map[string]*gosource.Listed{}
	for _, l := range compiled {
		byPath[l.ImportPath] = l
	}
	for _, l := range all {
		if c := byPath[l.ImportPath]; c != nil {
			l.Export = c.Export

			// The files that cgo has written are in Go's build cache, and have absolute paths.
			isOriginal := func(name string) bool { return !filepath.IsAbs(name) }
			l.GoFiles = append(l.GoFiles, slices.DeleteFunc(c.CompiledGoFiles, isOriginal)...)
		}
	}
	return err
}

// noteTypeError is gosource.Code.OnError. A soft error, such as an import that emptyTests has left unused, leaves the
// types complete.
func (s *source) noteTypeError(err error) {
	if e, ok := err.(types.Error); ok && !e.Soft {
		s.typeErrors = append(s.typeErrors, e)
	}
}

var testFunctionName = regexp.MustCompile(`^(Test|Benchmark|Example|Fuzz)`)

// emptyTests removes the bodies of a file's tests. They are much of a server's source, need not compile, and would make
// the analysis find handlers and types that no replica has.
func emptyTests(file *ast.File) {
	for _, decl := range file.Decls {
		fn, ok := decl.(*ast.FuncDecl)
		if !ok || fn.Recv != nil || fn.Body == nil || !testFunctionName.MatchString(fn.Name.Name) {
			continue
		}
		if isHelper := fn.Type.Results != nil || fn.Type.Params.NumFields() > 1; !isHelper {
			fn.Body.List = nil
		}
	}
}

// cgoHeader matches the beginning of cgo's translation of a file, with the path of the original.
var cgoHeader = regexp.MustCompile(`^// Code generated by cmd/cgo; DO NOT EDIT\.\s+//line (.*):1:1\n`)

// withoutCgoHeader makes the translation of a file in dir count as the user's, and not as generated. It also corrects
// the path: with -trimpath, the build cache may have the translation of an equal file in another directory.
func withoutCgoHeader(text []byte, dir string) []byte {
	header := cgoHeader.FindSubmatch(text)
	if header == nil {
		return text
	}
	original := filepath.Join(dir, filepath.Base(string(header[1])))
	return fmt.Appendf(nil, "//line %s:1:1\n%s", original, text[len(header[0]):])
}
