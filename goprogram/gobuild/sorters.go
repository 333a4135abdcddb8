package gobuild

import (
	"fmt"
	"path/filepath"
	"strings"
)

// addSorters adds a file for each comparison by which the program keeps a field sorted, or in heap order. An upgrade
// calls the new version's comparison to check the order of the saved items. The file holds a copy of the comparison, so
// it lies in the same package, and has the same imports and version of Go.
func (g *generator) addSorters(p *program, guestPath string) {
	sorters := g.upgrades.Sorters(p.state)
	for i, sorter := range sorters {
		var header, imports strings.Builder
		if sorter.File.GoVersion != "" {
			fmt.Fprintf(&header, "//go:build %s\n\n", sorter.File.GoVersion)
		}
		for _, imported := range sorter.Imports {
			fmt.Fprintf(&imports, "import %s %q\n", imported.Name(), imported.Imported().Path())
		}

		pkg := g.PackageAt(sorter.File.Package)
		name := filepath.Join(pkg.Dir, fmt.Sprintf("%s_sorter%d.go", mainDir, i))
		g.files[name] = fmt.Appendf(nil, sorterTemplate, &header, pkg.Name, &imports, i, sorter.Package, sorter.Owner,
			sorter.Field, sorter.Hash, sorter.Heap, sorter.Items, sorter.Less)
	}

	if len(sorters) > 0 {
		name := filepath.Join(g.Root.Dir, mainDir, "sorters.go")
		g.files[name] = fmt.Appendf(nil, addSorterTemplate, LanguageVersion, guestPath+"/state")
	}
}

// sorterTemplate uses linkname as typeListTemplate does.
const sorterTemplate = `%spackage %s

import _ "unsafe"
%s
//go:linkname lockstepAddSorter%d main.addSorter
func lockstepAddSorter%[4]d(pkg, owner, field, hash string, heap bool, items interface{},
	less func(state, owner, items interface{}) func(i, j int) bool)

func init() {
	lockstepAddSorter%[4]d(%[5]q, %q, %q, %q, %t, %s, %s)
}
`

const addSorterTemplate = `%spackage main

import %q

func addSorter(pkg, owner, field, hash string, heap bool, items any,
	less func(state, owner, items any) func(i, j int) bool) {
	state.AddSorter(state.Sorter{Package: pkg, Owner: owner, Field: field, Hash: hash, Heap: heap, Items: items,
		Less: less})
}
`
