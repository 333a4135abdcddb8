package gobuild

import (
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Compiler builds test binaries for the host, with the user's flags.
type Compiler struct {
	settings *settings
	// dir is the directory whose go.mod or go.work applies. If it is "", the go command runs in each package's
	// directory.
	dir string
	// flags are further flags for go test. They come after the user's flags, and so override them.
	flags []string
}

// ReadFile returns the contents of a source file, after the user's own overlay.
func (c *Compiler) ReadFile(path string) ([]byte, error) { return c.settings.readFile(path) }

// TestFiles returns the paths of the test files in dir, whatever their build constraints are.
func TestFiles(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(globEscaper.Replace(dir), "*_test.go")) // the pattern is valid
	return paths
}

// TestFiles is like the function TestFiles, and adds the test files that are borrowed from a newer version (see
// Borrowing).
func (c *Compiler) TestFiles(dir string) []string {
	paths := TestFiles(dir)
	for path := range c.settings.replaced {
		if c.settings.borrowed.has(path) && filepath.Dir(path) == dir && strings.HasSuffix(path, "_test.go") {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// WithOwnTests returns a compiler that sees the package's test files, and no borrowed ones.
func (c *Compiler) WithOwnTests() *Compiler {
	if b := c.settings.borrowed; b != nil {
		return &Compiler{settings: b.older.settings, dir: c.dir}
	}
	return c
}

// TestBuild describes a test binary for the host.
type TestBuild struct {
	// Dir is the directory of the package.
	Dir string
	// Files maps absolute paths to the contents that the compiler sees there. Nil contents hide a file.
	Files map[string][]byte
	// Binary is the absolute path to write. Other files with that prefix are written too.
	Binary string
}

// CompileError is the output of a go command that could not build a test. It lists all errors in the package.
type CompileError string

// Error returns the first error in the output.
func (e CompileError) Error() string {
	for line := range strings.Lines(string(e)) {
		if !strings.HasPrefix(line, "# ") && !strings.HasPrefix(line, "go: downloading ") {
			return strings.TrimSpace(line)
		}
	}
	return "the go command failed"
}

// Compile builds a test binary. It writes none if build constraints exclude all test files.
func (c *Compiler) Compile(ctx context.Context, b TestBuild) error {
	// The go command takes only one overlay, so the files of b are merged with the user's own replacements.
	settings := c.settings
	files, replaced := overlay{}, map[string]string{}
	maps.Copy(replaced, settings.replaced)
	for path, contents := range b.Files {
		if contents == nil {
			replaced[path] = ""
		} else {
			files[path] = contents
		}
	}
	list := b.Binary + ".overlay"
	if err := files.write(list, replaced); err != nil {
		return err
	}

	ctx = context.WithValue(ctx, settingsKey{}, settings)
	dir, pattern := b.Dir, "."
	if c.dir != "" {
		dir, pattern = c.dir, b.Dir
	}

	// -gcflags=-e makes the compiler report all errors, and not only the first ten.
	ldflags := "-ldflags=" + strings.Join(append([]string{"-s", "-w"}, settings.linkerVariables...), " ")
	args := slices.Concat([]string{"test", "-c", "-vet=off", "-race=false", "-cover=false", "-gcflags=-e"},
		settings.args, c.flags, []string{ldflags, "-overlay", list, "-o", b.Binary, pattern})
	cmd := newGoCommand(ctx, dir, args...)
	cmd.Env = append(cmd.Env, "GOOS=", "GOARCH=")
	output, err := cmd.CombinedOutput()

	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		// The compiler's errors name the overlay's copy of a file, such as "test.overlay.3.store.go". Only "store.go"
		// means something to the user.
		lists := regexp.QuoteMeta(filepath.Base(list)) + "|" + regexp.QuoteMeta(borrowedOverlay)
		copies := regexp.MustCompile(`(?m)^(\s*).*?(?:` + lists + `)\.\d+\.`)
		return CompileError(copies.ReplaceAll(output, []byte("$1")))
	}
	return nil
}
