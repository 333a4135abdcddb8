package symbol

import (
	"path"
	"regexp"
	"strings"
)

// InPackages reports for each function whether it belongs to a package with one of the import paths.
func InPackages(functions, paths []string) []bool {
	packages := packagesOf(paths)
	listed := make([]bool, len(functions))
	for n, name := range functions {
		_, _, listed[n] = packages.cut(name)
	}
	return listed
}

// packageNames has the last elements of import paths, by prefixOf.
type packageNames map[string]string

func packagesOf(paths []string) packageNames {
	packages := packageNames{}
	for _, p := range paths {
		packages[prefixOf(p)] = path.Base(p)
	}
	return packages
}

// maxPrefix bounds the search for a name's import path, which is quadratic. A module may have names of any length.
const maxPrefix = 512

// cut returns the package of a function, and the rest of its name from the dot on. The longest prefix wins, since an
// import path may have dots.
func (packages packageNames) cut(name string) (pkg, rest string, found bool) {
	for i := min(len(name), maxPrefix) - 1; i >= 0; i-- {
		if name[i] != '.' {
			continue
		}
		if pkg, found = packages[name[:i]]; found {
			return pkg, name[i:], true
		}
	}
	return "", name, false
}

// These match what the linker has made of the punctuation in a name.
var (
	pointerReceiver = regexp.MustCompile(`\.__(\w+?)(_go\.shape\..*_)?_\.`)
	typeArguments   = regexp.MustCompile(`_go\.shape\..*_(\)?(\.|$))`)
	wrapperSuffix   = regexp.MustCompile(`_(fm|range\d+)\b`)
)

// SourceNames returns the functions' names as Go prints them: example.com_q.__Q_.Pop is q.(*Q).Pop. The import path
// of a package that is not in paths stays as the linker wrote it.
func SourceNames(functions, paths []string) []string {
	packages := packagesOf(paths)
	names := make([]string, len(functions))
	for n, name := range functions {
		if strings.Contains(name, ".") { // an export has none
			name = pointerReceiver.ReplaceAllString(name, ".(*$1$2).")
			name = typeArguments.ReplaceAllString(name, "[...]$1")
			name = wrapperSuffix.ReplaceAllString(name, "-$1")
		}
		pkg, rest, _ := packages.cut(name)
		names[n] = pkg + rest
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
