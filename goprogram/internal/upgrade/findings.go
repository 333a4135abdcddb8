package upgrade

import (
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Findings tell a module how to notice that an upgrade would lose data, or change its meaning.
type Findings struct {
	// Config has the settings that follow from the source alone, except Packages. The module adds its values and types
	// at run time.
	Config state.Config
	// Hazards are losses that only the source shows, and not the memory. Each fails every upgrade until the next
	// version accepts it.
	Hazards []state.Loss
	// Migrations has the program's own migrations, in the order of the source.
	Migrations []Migration
	// NamedFunctions has the entries of state.Config.NamedFunctions.
	NamedFunctions []NamedFunction
	// HasInterfaces is set if the state may hold an interface. An upgrade then needs a list of the user's types.
	HasInterfaces bool
	// Retention lists the fields and variables that an upgrade keeps. Readers outside the module compare it with
	// another version's.
	Retention metadata.Retention
	// Renames has each former name in the tags of the user's fields. It is also for readers outside the module.
	Renames []metadata.Rename

	// Variables has the user's package variables that are in use.
	Variables []Variable
	// Libraries has the package variables of libraries that may change or be shared, exported or not.
	Libraries []Variable
	// Imported has the variables of other modules and of the standard library whose pointers the state may hold. The
	// root package can name them.
	Imported []Variable
}

// Variable is a package variable that the module knows of. Unless it is ignored, an upgrade fails if its data has
// changed.
type Variable struct {
	Var *types.Var
	// Name is PACKAGE.NAME, by which the next version finds the variable.
	Name string
	// Definition is a hash of the source code that initializes the variable.
	Definition string
	// Ignored is set if resetting the variable loses nothing.
	Ignored bool
}

// Symbol returns the linker's name of the variable.
func (v Variable) Symbol() string { return symbolPrefix(v.Var.Pkg().Path()) + "." + v.Var.Name() }
