package raftfsm

import (
	"go/types"
	"regexp"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Without a lockstepFSM function of the user's, the adapter calls the machine's constructor itself. This file guesses
// the Go expressions for the arguments of that call.

// quietValue returns an expression for a logger, a writer or a context, or "" for another type. PKG in it stands for
// the package of t, and IO for package io. A logger discards its output where it can: each time stamp is a read of the
// clock, which twins must vary.
func quietValue(t *types.Named, isPointer bool) string {
	path, name := t.Obj().Pkg().Path(), t.Obj().Name()
	if isPointer {
		name = "*" + name
	}

	switch path + "." + name {
	case "context.Context":
		return "PKG.Background()"
	case "io.Writer":
		return "IO.Discard"
	}
	return library.OfMain(path).Quiet[name]
}

// isQuiet reports whether t has a quietValue.
func isQuiet(t types.Type) bool {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	return ok && named.Obj().Pkg() != nil && quietValue(named, gotypes.IsPointer(t)) != ""
}

var packageIO = types.NewPackage("io", "io")

// argumentFor returns an expression for a constructor's parameter of the type t, or "" if only the user can choose one.
func (m *Machine) argumentFor(t types.Type, q types.Qualifier) string {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return guessedValue(t, q)
	}

	if logger := quietValue(named, gotypes.IsPointer(t)); logger != "" {
		if strings.Contains(logger, "IO.") {
			logger = strings.ReplaceAll(logger, "IO.", q(packageIO)+".")
		}
		return strings.ReplaceAll(logger, "PKG.", q(named.Obj().Pkg())+".")
	}
	if gotypes.IsStruct(named) {
		return m.configValue(t, named, q)
	}
	return guessedValue(t, q)
}

// guessedValue returns a value that most constructors accept for a string, number, flag, duration or list of such
// values. It returns "" for another type. It avoids 0, since a size or a timeout of zero often switches something off.
// The value may differ from the one in production, so Creation shows it.
func guessedValue(t types.Type, q types.Qualifier) string {
	named, isDefined := types.Unalias(t).(*types.Named)
	list, isList := t.Underlying().(*types.Slice)
	switch {
	case gotypes.IsNamed(t, "time", "Duration"):
		return q(named.Obj().Pkg()) + ".Minute"
	case isDefined && named.Obj().Pkg() != nil && len(gotypes.Constants(named.Obj().Pkg(), named)) > 0:
		return "" // a mode or a policy
	case gotypes.IsBasicWith(t, types.IsString):
		return `"node1"`
	case gotypes.IsBasicWith(t, types.IsBoolean):
		return "false"
	case gotypes.IsBasicWith(t, types.IsInteger|types.IsFloat):
		return "4"
	case isList && gotypes.IsBasicWith(list.Elem(), types.IsOrdered):
		return "nil"
	}
	return ""
}

// guessedSetting matches the guessedValue of a number, a flag or a duration, as an argument or in a literal.
var guessedSetting = regexp.MustCompile(`[( ](4|false|time\.Minute)[,)}]`)

// GuessesSettings reports whether Creation has a guessed number, flag or duration. A string does not count: it mostly
// names the replica.
func (m *Machine) GuessesSettings() bool { return guessedSetting.MatchString(m.Creation()) }

// defaultsOf returns the function that is named after t as DefaultConfig is after Config, or nil.
func defaultsOf(t *types.Named) *types.Func {
	if fn, _ := t.Obj().Pkg().Scope().Lookup("Default" + t.Obj().Name()).(*types.Func); hasArity(fn, 0, 1) {
		return fn
	}
	return nil
}

// configValue returns an expression of the type t, which is or points to the struct named. It returns "" unless the
// struct has a function for its defaults, or only exported fields whose values can be guessed. An unexported field may
// need more than a literal can give, so this errs towards asking the user for a lockstepFSM.
func (m *Machine) configValue(t types.Type, named *types.Named, q types.Qualifier) string {
	if named.Obj().Pkg() != m.source.Root.Types || named.TypeArgs() != nil {
		return ""
	}
	if defaults := defaultsOf(named); defaults != nil && types.Identical(resultOf(defaults), t) {
		return defaults.Name() + "()"
	}

	var fields []string
	for f := range named.Underlying().(*types.Struct).Fields() {
		inner, isDefined := gotypes.WithoutPointer(f.Type()).(*types.Named)
		mayRecur := isDefined && gotypes.IsPointer(f.Type()) && inner.Obj().Pkg() == m.source.Root.Types
		if mayRecur || !f.Exported() {
			return ""
		}
		value := m.argumentFor(f.Type(), q)
		if value == "" {
			return ""
		}
		fields = append(fields, f.Name()+": "+value)
	}

	literal := named.Obj().Name() + "{" + strings.Join(fields, ", ") + "}"
	if gotypes.IsPointer(t) {
		return "&" + literal
	}
	return literal
}
