package goclient

import (
	"cmp"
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
	// newNames replaces the identifiers of the common code that would clash with the user's.
	newNames map[string]string
}

// newFileScope returns the scope of a client that has the code t, and shares its package with the user's names.
func newFileScope(t *transport, user declaredNames) *fileScope {
	s := &fileScope{taken: names{"init": true, "main": true}, imported: map[string]string{}, renamed: names{},
		newNames: map[string]string{}}
	own := t.declared
	own.topLevel["DefaultProgram"] = true
	own.topLevel["sentinels"] = true
	for _, set := range []names{own.topLevel, user.topLevel} {
		maps.Copy(s.taken, set)
	}
	for _, name := range types.Universe.Names() {
		s.taken[name] = true
	}

	// A new name must differ from all others, of whichever kind.
	all := maps.Clone(s.taken)
	for _, set := range []names{own.members, own.imports, user.members, user.imports} {
		maps.Copy(all, set)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		isPrivate := own.topLevel[name] && !token.IsExported(name) // the user's code needs the others as they are
		clashesInPackage := isPrivate && (user.topLevel[name] || user.imports[name])
		clashesAsImport := own.imports[name] && user.topLevel[name]
		clashesInClient := own.members[name] && user.members[name]
		if clashesInPackage || clashesAsImport || clashesInClient {
			s.newNames[name] = all.add(name)
			s.taken[s.newNames[name]] = true
		}
	}

	for _, importPath := range t.imports {
		name := s.name(path.Base(importPath))
		s.imported[importPath] = name
		s.taken[name] = true
	}
	return s
}

// name returns what the client calls an identifier of the common code.
func (s *fileScope) name(original string) string { return cmp.Or(s.newNames[original], original) }

// qualify is a types.Qualifier that imports p.
func (s *fileScope) qualify(p *types.Package) string {
	if s.imported[p.Path()] == "" {
		name := s.taken.add(p.Name())
		s.imported[p.Path()] = name
		s.renamed[name] = name != p.Name()
	}
	return s.imported[p.Path()]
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
