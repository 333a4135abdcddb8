package goclient

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// names is a set of identifiers.
type names map[string]bool

// add adds and returns name, with a number if it is taken or is no identifier.
func (n names) add(name string) string {
	if !token.IsIdentifier(name) {
		name = "v" + name
	}
	unique := name
	for i := 2; n[unique]; i++ {
		unique = name + strconv.Itoa(i)
	}
	n[unique] = true
	return unique
}

// fileScope has the names at the top level of a client.
type fileScope struct {
	taken    names
	imported map[string]string // names by import path
	renamed  names             // those of them that are not their packages' own
}

// newFileScope returns the scope of a client whose package has the given names in the user's files.
func newFileScope(user names) *fileScope {
	s := &fileScope{taken: maps.Clone(user), imported: map[string]string{}, renamed: names{}}
	for _, name := range slices.Concat(types.Universe.Names(), frameNames, []string{"init", "main"}) {
		s.taken[name] = true
	}
	return s
}

// qualify is a types.Qualifier that imports p.
func (s *fileScope) qualify(p *types.Package) string { return s.importAs(p.Path(), p.Name()) }

// standard imports a package of the standard library, and returns its name in the client.
func (s *fileScope) standard(importPath string) string {
	return s.importAs(importPath, path.Base(importPath))
}

// importAs imports a package, if possible under the wanted name, and returns its name in the client.
func (s *fileScope) importAs(importPath, wanted string) string {
	if s.imported[importPath] == "" {
		name := s.taken.add(wanted)
		s.imported[importPath] = name
		s.renamed[name] = name != wanted
	}
	return s.imported[importPath]
}

// imports returns the import declaration, with the standard library first.
func (s *fileScope) imports() string {
	var standard, others string
	for _, importPath := range slices.Sorted(maps.Keys(s.imported)) {
		line := strconv.Quote(importPath) + "\n"
		if name := s.imported[importPath]; name != path.Base(importPath) || s.renamed[name] {
			line = name + " " + line
		}

		if isStandard(importPath) {
			standard += line
		} else {
			others += line
		}
	}
	return fmt.Sprintf("import (\n%s\n%s)\n", standard, others)
}

func isStandard(importPath string) bool {
	first, _, _ := strings.Cut(importPath, "/")
	return !strings.Contains(first, ".")
}
