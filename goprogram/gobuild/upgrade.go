package gobuild

import (
	"fmt"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

// Package upgrade finds what an upgrade must know about a program: its types, migrations, functions and package
// variables. This file supplies its input, and turns its findings into files that register those declarations with the
// main package. The files lie in the user's packages, where they can name unexported declarations.

func (s *source) upgradeSource() *upgrade.Source {
	return &upgrade.Source{
		Effects:         s.effects,
		Code:            s.Code,
		LinkerVariables: s.settings.linkerVariables,
		ReadFile:        s.settings.readFile,
		OneofCases:      s.classifier.oneofCases,
		Report: func(d upgrade.Diagnostic) {
			if d.IsRefusal {
				s.refuse(d.Pos, "%s", d.Text)
			} else {
				s.warn(d.Pos, "%s", d.Text)
			}
		},
	}
}

// checkState warns of the parts of the state and of the user's code that would fail an upgrade.
func (s *source) checkState(p *program) *upgrade.Analysis {
	input := upgrade.Program{New: p.constructor, State: p.state, Ignored: p.ignored, Directives: p.forUpgrades}
	for _, m := range p.methods {
		input.Methods = append(input.Methods, m.fn)
	}
	return upgrade.CheckState(s.upgradeSource(), input)
}

// addTypeLists adds a file to each of the user's packages that lists its types, so that an upgrade can find the type of
// a saved value in an interface by its name. The list also keeps the linker from removing the methods of a type that
// only the saved state uses.
func (g *generator) addTypeLists() {
	for _, p := range g.UserPackages {
		var list strings.Builder
		for _, n := range p.DeclaredTypes() {
			fmt.Fprintf(&list, "(*%s)(nil), ", n.Name())
		}
		name := filepath.Join(p.Dir, mainDir+"_types.go")
		g.files[name] = fmt.Appendf(nil, typeListTemplate, LanguageVersion, p.Name, &list)
	}
}

// typeListTemplate uses linkname because either package may be internal, and hidden from the other.
const typeListTemplate = `%spackage %s

import _ "unsafe"

//go:linkname lockstepAddTypes main.addTypes
func lockstepAddTypes(...interface{})

func init() { lockstepAddTypes(%s) }
`

// addMigrations adds a file that lists the migrations, which may be unexported, to each package that has some.
func (g *generator) addMigrations(migrations []upgrade.Migration) {
	for _, p := range g.UserPackages {
		var calls strings.Builder
		generic := map[*types.TypeName]string{} // the switch cases of each generic receiver
		for _, m := range migrations {
			if m.Method.Pkg() != p.Types {
				continue
			}

			receiver := gotypes.Receiver(m.Method).Obj()
			method := fmt.Sprintf("(*%s).%s", withTypeParameters(receiver), m.Method.Name())

			// The method of a generic type cannot be named without type arguments. So the type gets a method that
			// returns the migration for each instance: see genericMigrationTemplate.
			if m.Method.Signature().RecvTypeParams().Len() > 0 {
				generic[receiver] += fmt.Sprintf("\tcase %d:\n\t\treturn %s\n", m.From, method)
				method = "nil"
			}

			fmt.Fprintf(&calls, "\tlockstepAddMigration(%d, %s, map[string]interface{}{", m.From, method)
			for _, old := range slices.Sorted(maps.Keys(m.OldTypes)) {
				fmt.Fprintf(&calls, "%q: (*%s)(nil), ", old, m.OldTypes[old])
			}
			calls.WriteString("})\n")
		}
		if calls.Len() == 0 {
			continue
		}

		file := fmt.Appendf(nil, migrationListTemplate, LanguageVersion, p.Name, &calls)
		for _, receiver := range gotypes.Objects[*types.TypeName](p.Types) {
			if cases := generic[receiver]; cases != "" {
				file = fmt.Appendf(file, genericMigrationTemplate, withTypeParameters(receiver), cases)
			}
		}
		g.files[filepath.Join(p.Dir, mainDir+"_migrations.go")] = file
	}
}

// withTypeParameters returns the name of a defined type for the receiver of a generated method, such as
// "Tree[lockstepT0]".
func withTypeParameters(n *types.TypeName) string {
	var parameters []string
	for i := range n.Type().(*types.Named).TypeParams().Len() {
		parameters = append(parameters, fmt.Sprint("lockstepT", i))
	}
	if parameters == nil {
		return n.Name()
	}
	return n.Name() + "[" + strings.Join(parameters, ", ") + "]"
}

// genericMigrationTemplate is the method by which package state finds the migrations of a generic type's instances.
const genericMigrationTemplate = `
func (*%s) LockstepMigration(lockstepFrom int) interface{} {
	switch lockstepFrom {
%s	}
	return nil
}
`

// migrationListTemplate uses linkname as typeListTemplate does.
const migrationListTemplate = `%spackage %s

import _ "unsafe"

//go:linkname lockstepAddMigration main.addMigration
func lockstepAddMigration(int, interface{}, map[string]interface{})

func init() {
%s}
`

// addFunctionLists adds a file to each of the user's packages that lists the named functions which the package uses as
// values. An upgrade saves such a value by its name.
func (g *generator) addFunctionLists(functions []upgrade.NamedFunction) {
	for _, p := range g.UserPackages {
		var imports, list strings.Builder
		names := map[*types.Package]string{p.Types: ""}
		qualifier := func(other *types.Package) string {
			if _, known := names[other]; !known {
				names[other] = fmt.Sprint("lockstepImport", len(names))
				fmt.Fprintf(&imports, "import %s %q\n", names[other], other.Path())
			}
			return names[other]
		}

		for _, f := range functions {
			if f.User == p.Types {
				fmt.Fprintf(&list, "\tlockstepAddFunction(%q, %q, %s)\n", f.Name, f.Hash, f.Source(qualifier))
			}
		}
		if list.Len() > 0 {
			name := filepath.Join(p.Dir, mainDir+"_functions.go")
			g.files[name] = fmt.Appendf(nil, functionListTemplate, LanguageVersion, p.Name, &imports,
				splitInit(list.String()))
		}
	}
}

// functionListTemplate uses linkname as typeListTemplate does.
const functionListTemplate = `%spackage %s

import _ "unsafe"
%s
//go:linkname lockstepAddFunction main.addFunction
func lockstepAddFunction(string, string, interface{})

func init() {
%s}
`

// addVariableLists adds a file to each of the user's packages that lists its watched package variables. An upgrade
// checks whether they have changed, since their values are not saved.
func (g *generator) addVariableLists(variables []upgrade.Variable) {
	for _, p := range g.UserPackages {
		var list strings.Builder
		for _, v := range variables {
			if v.Var.Pkg() == p.Types {
				fmt.Fprintf(&list, "\tlockstepWatch(%q, &%s, %q, %t)\n",
					v.Name, v.Var.Name(), v.Definition, v.Ignored)
			}
		}
		if list.Len() > 0 {
			name := filepath.Join(p.Dir, mainDir+"_variables.go")
			g.files[name] = fmt.Appendf(nil, variableListTemplate, LanguageVersion, p.Name, splitInit(list.String()))
		}
	}
}

// variableListTemplate uses linkname as typeListTemplate does.
const variableListTemplate = `%spackage %s

import _ "unsafe"

//go:linkname lockstepWatch main.watch
func lockstepWatch(name, pointer, definition, ignored interface{})

func init() {
%s}
`

// IsRefusal reports whether the text of a trap says that a Go package has refused an upgrade.
func IsRefusal(trap string) bool { return rejects.IsUpgradeRefusal(trap) }
