package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const directivesPage = "docs/reference/directives.md"

func TestDirectivesPageListsEveryDirective(t *testing.T) {
	watchRepository(t)
	accepted := acceptedDirectives(t)
	page, err := os.ReadFile(directivesPage)
	if err != nil {
		t.Fatal(err)
	}

	for _, part := range []struct {
		name    string
		pattern *regexp.Regexp
	}{
		{name: "rows in its first table", pattern: regexp.MustCompile("(?m)^\\| \\[`([a-z-]+)`\\]\\(#")},
		{name: "sections", pattern: regexp.MustCompile(`(?m)^## ([a-z-]+)$`)},
	} {
		var listed []string
		for _, match := range part.pattern.FindAllSubmatch(page, -1) {
			listed = append(listed, string(match[1]))
		}
		slices.Sort(listed)

		if !slices.Equal(listed, accepted) {
			t.Errorf("%s has %s for %q, but readDirective accepts %q", directivesPage, part.name, listed, accepted)
		}
	}
}

// acceptedDirectives returns the strings in the cases of readDirective, sorted. It reads the source, since the build
// exports no list of its directives.
func acceptedDirectives(t *testing.T) (words []string) {
	t.Helper()
	for n := range ast.Preorder(findReadDirective(t)) {
		clause, ok := n.(*ast.CaseClause)
		if !ok {
			continue
		}
		for _, e := range clause.List {
			if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				word, _ := strconv.Unquote(literal.Value) // the parser has checked it
				words = append(words, word)
			}
		}
	}
	slices.Sort(words)
	return words
}

// findReadDirective returns the declaration of readDirective, from a directive.go in or below package gobuild.
func findReadDirective(t *testing.T) *ast.FuncDecl {
	t.Helper()
	const folder = "goprogram/gobuild/"
	for _, name := range goFiles(t) {
		if !strings.HasPrefix(name, folder) || filepath.Base(name) != "directive.go" {
			continue
		}

		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Name.Name == "readDirective" {
				return fn
			}
		}
	}
	t.Fatalf("no directive.go in %s declares readDirective", folder)
	return nil
}
