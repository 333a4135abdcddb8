package repotest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	maxColumns = 120
	tabColumns = 4
)

// widthFolders are the folders whose production code must fit maxColumns. Generated files are exempt.
var widthFolders = []string{"chaos/internal/", "cmd/cluster/", "node/"}

func TestLinesFitTheWidth(t *testing.T) {
	files := slices.DeleteFunc(goFiles(t), isTest)
	for _, folder := range widthFolders {
		checked := 0
		for _, name := range files {
			if strings.HasPrefix(name, folder) {
				checkWidth(t, name)
				checked++
			}
		}
		if checked == 0 {
			t.Errorf("%s has no Go files: update widthFolders", folder)
		}
	}
}

// checkWidth reports each line of a Go file that is wider than maxColumns, unless the file is generated.
func checkWidth(t *testing.T, name string) {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	header, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly|parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	if ast.IsGenerated(header) {
		return
	}
	for i, line := range strings.Split(string(text), "\n") {
		if columns := utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t"); columns > maxColumns {
			t.Errorf("%s:%d has %d columns, over %d (a tab counts as %d): wrap it",
				name, i+1, columns, maxColumns, tabColumns)
		}
	}
}
