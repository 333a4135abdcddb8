package gosymbol

import (
	"regexp"
	"strings"
)

// InPackages reports for each function whether it belongs to a package with one of the import paths.
func InPackages(functions, paths []string) []bool {
	prefixes := map[string]bool{}
	for _, path := range paths {
		prefixes[prefixOf(path)] = true
	}

	listed := make([]bool, len(functions))
	for n, name := range functions {
		for i := 0; i < len(name) && !listed[n]; i++ {
			listed[n] = name[i] == '.' && prefixes[name[:i]]
		}
	}
	return listed
}

var notInNames = regexp.MustCompile(`[^\w.]`)

// prefixOf returns an import path as the linker writes it in function names. It escapes the dots of the last element
// as %2e, and then replaces all punctuation but dots with underscores.
func prefixOf(path string) string {
	last := strings.LastIndexByte(path, '/') + 1
	return notInNames.ReplaceAllString(path[:last]+strings.ReplaceAll(path[last:], ".", "%2e"), "_")
}
