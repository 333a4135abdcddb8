package library

import (
	"go/ast"
	"go/token"
	"regexp"
	"strings"
	"testing"
)

// thirdPartyPath matches a string literal that begins with an import path, as in "github.com/tidwall/btree.gisoid".
var thirdPartyPath = regexp.MustCompile(`^"([a-z0-9]+(?:\.[a-z0-9]+)+/[\w/-]+)`)

// Code that reads a library's private layout names that library itself. The guest has to: it is copied into users'
// modules, and cannot import the table.
func TestLibrariesThatOtherPackagesNameHaveRows(t *testing.T) {
	for _, dir := range []string{"../guest/state", "../module/gostate", "../../fsmtest/judge/image"} {
		named := 0
		for _, file := range parsePackage(t, dir) {
			for _, pkg := range pathsIn(file) {
				named++
				if Of(pkg).Path == "" {
					t.Errorf("%s names %s, which has no row", dir, pkg)
				}
			}
		}
		if named == 0 {
			t.Errorf("%s names no library: has its code moved?", dir)
		}
	}
}

// pathsIn returns the paths of third parties in the string literals of a file, other than its imports.
func pathsIn(file *ast.File) (paths []string) {
	ast.Inspect(file, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			match := thirdPartyPath.FindStringSubmatch(literal.Value)
			if match != nil && !strings.HasPrefix(match[1], "github.com/lockstep-raft/") {
				paths = append(paths, match[1])
			}
		}
		_, isImport := n.(*ast.ImportSpec)
		return !isImport
	})
	return paths
}
