package gitrev

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Missing returns lines that may explain why a build in t has failed with the given output: the submodules that t
// lacks, and the ignored files of the user's checkout that the output asks for.
func (t *Tree) Missing(ctx context.Context, output string) []string {
	// Reading the index would run the hook core.fsmonitor. A failure only costs advice.
	ignored, _ := t.origin.run(ctx, "-c", "core.fsmonitor=", "ls-files", "-z", "--others", "--ignored",
		"--exclude-standard")

	undefined := undefinedName.FindAllStringSubmatch(output, -1)
	patterns := unmatchedPattern.FindAllStringSubmatch(output, -1)
	var needed []string
	for name := range strings.SplitSeq(ignored, "\x00") {
		isCode := strings.HasSuffix(name, ".go") && (t.isImported(name, output) || t.declares(name, undefined))
		if (isCode || t.isEmbedded(name, patterns)) && !exists(t.Root, name) {
			needed = append(needed, strconv.Quote(name))
		}
	}

	lines := slices.Clone(t.absent)
	if needed != nil {
		const shown = 5
		lines = append(lines, fmt.Sprintf("the old version lacks %s, which git ignores",
			strings.Join(display.Abridged(needed, shown), ", ")))
	}
	if lines == nil {
		return nil
	}
	return append(lines, "To supply missing files, check the revision out, add or generate them, and name the "+
		"package's directory there: "+t.origin.advice("worktree", "add", "../old", t.Commit))
}

// These match errors of the go command. The groups are the base name of the file and the message, or the pattern.
var (
	undefinedName    = regexp.MustCompile(`([^\s/]+\.go):[\d:]+ (.*(?:undefined|missing method).*)`)
	unmatchedPattern = regexp.MustCompile(`pattern (?:all:)?(.+?): `)
)

// isImported reports whether the output names the package of a Go file, of which t has no code.
func (t *Tree) isImported(name, output string) bool {
	dir := filepath.Dir(name)
	if !strings.Contains(output, "/"+filepath.Base(dir)) || strings.HasSuffix(name, "_test.go") || t.hasCode(dir, "") {
		return false
	}

	// An import path ends with the directory's path in its module.
	module := filepath.Dir(dir)
	for module != "." && !exists(t.Root, module, "go.mod") {
		module = filepath.Dir(module)
	}
	return mentions(output, "/"+strings.TrimPrefix(dir, module+"/"))
}

// declares reports whether a Go file of the checkout has a declaration for one of the matches of undefinedName.
func (t *Tree) declares(name string, undefined [][]string) bool {
	dir := filepath.Join(t.Root, filepath.Dir(name))
	if undefined == nil || !exists(dir) {
		return false
	}
	f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(string(t.origin), name), nil,
		parser.SkipObjectResolution)
	if err != nil {
		return false
	}

	isWanted := func(id *ast.Ident) bool {
		return slices.ContainsFunc(undefined, func(m []string) bool {
			return m[2] == "undefined: "+id.Name && exists(dir, m[1]) || strings.HasSuffix(m[2], "."+id.Name)
		})
	}
	found := false
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.TypeSpec:
			found = found || isWanted(n.Name)
		case *ast.ValueSpec:
			found = found || slices.ContainsFunc(n.Names, isWanted)
		case *ast.FuncDecl:
			isMethod := func(m []string) bool {
				return n.Recv.NumFields() > 0 && mentions(m[2], "method "+n.Name.Name) &&
					mentions(m[2], strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*"))
			}
			found = found || n.Recv == nil && isWanted(n.Name) || slices.ContainsFunc(undefined, isMethod)
		}
		return false
	})
	return found
}

// isEmbedded reports whether one of the matches of unmatchedPattern selects a file, or a directory above it.
func (t *Tree) isEmbedded(name string, patterns [][]string) bool {
	parts := strings.Split(name, "/")
	for _, m := range patterns {
		depth := strings.Count(m[1], "/") + 1
		for i := 0; i+depth <= len(parts); i++ {
			matches, _ := filepath.Match(m[1], filepath.Join(parts[i:i+depth]...))
			if matches && t.hasCode(filepath.Join(parts[:i]...), "//go:embed .*"+regexp.QuoteMeta(m[1])) {
				return true
			}
		}
	}
	return false
}

// hasCode reports whether a Go file in a directory of t matches a regular expression. Any error means no match.
func (t *Tree) hasCode(dir, expression string) bool {
	files := os.DirFS(filepath.Join(t.Root, dir))
	names, _ := fs.Glob(files, "*.go")
	return slices.ContainsFunc(names, func(name string) bool {
		text, _ := fs.ReadFile(files, name)
		found, _ := regexp.Match(expression, text)
		return found
	})
}

// mentions reports whether a word or a path in text ends with suffix.
func mentions(text, suffix string) bool {
	found, _ := regexp.MatchString(regexp.QuoteMeta(suffix)+`([^\w/.-]|$)`, text) // invalid UTF-8 matches nothing
	return found
}

func exists(elements ...string) bool {
	_, err := os.Lstat(filepath.Join(elements...))
	return err == nil
}
