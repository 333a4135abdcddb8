package gosymbol

import (
	"path"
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

// These match what the linker has made of the punctuation in a name.
var (
	pointerReceiver = regexp.MustCompile(`\.__(\w+?)(_go\.shape\..*_)?_\.`)
	typeArguments   = regexp.MustCompile(`_go\.shape\..*_(\)?(\.|$))`)
	wrapperSuffix   = regexp.MustCompile(`_(fm|range\d+)\b`)
)

// maxPrefix bounds the search for a name's import path, which is quadratic. A module may have names of any length.
const maxPrefix = 512

// SourceNames returns the functions' names as Go prints them: example.com_q.__Q_.Pop is q.(*Q).Pop. The import path
// of a package that is not in paths stays as the linker wrote it.
func SourceNames(functions, paths []string) []string {
	packages := map[string]string{}
	for _, p := range paths {
		packages[prefixOf(p)] = path.Base(p)
	}

	names := make([]string, len(functions))
	for n, name := range functions {
		if strings.Contains(name, ".") { // an export has none
			name = pointerReceiver.ReplaceAllString(name, ".(*$1$2).")
			name = typeArguments.ReplaceAllString(name, "[...]$1")
			name = wrapperSuffix.ReplaceAllString(name, "-$1")
		}
		names[n] = name

		// The longest prefix wins, since an import path may have dots.
		for i := range min(len(name), maxPrefix) {
			if name[i] == '.' && packages[name[:i]] != "" {
				names[n] = packages[name[:i]] + name[i:]
			}
		}
	}
	return names
}

var notInNames = regexp.MustCompile(`[^\w.]`)

// prefixOf returns an import path as the linker writes it in function names. It escapes the dots of the last element
// as %2e, and then replaces all punctuation but dots with underscores.
func prefixOf(importPath string) string {
	dir, last := path.Split(importPath)
	return notInNames.ReplaceAllString(dir+strings.ReplaceAll(last, ".", "%2e"), "_")
}
