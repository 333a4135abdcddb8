package goclient

import (
	"errors"
	"fmt"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Package exactjson fails the call whose value would change. It cannot tell a type that JSON never carries from one whose
// data is meant to stay behind, so the generator asks.

// loss is a type whose values always change in JSON.
type loss struct {
	typ types.Type
	// path leads to it from a parameter or result.
	path string
	why  string // with the remedy
}

// lossFinder finds the losses of a program's parameters and results, each type once.
type lossFinder struct {
	seen  map[types.Type]bool
	found []loss
}

func (l *lossFinder) visit(t types.Type, path string) {
	t = types.Unalias(t)
	if l.seen[t] || gotypes.HasMarshaler(t) {
		return
	}
	l.seen[t] = true

	switch appends := gotypes.Hook(t, "AppendText") != nil; {
	case appends && gotypes.Unmarshaler(t) == nil:
		l.found = append(l.found, loss{t, path, "is written by its AppendText, which no method reads: add UnmarshalText"})
		return
	case appends:
		return
	case isOpaque(t):
		l.found = append(l.found, loss{t, path, "has no exported field, so it arrives as zero: give it MarshalText and " +
			`UnmarshalText, or tag its field json:"-"`})
	}

	switch u := t.Underlying().(type) {
	case *types.Struct:
		for _, f := range gotypes.SentFields(u) {
			l.visit(f.Type(), path+"."+f.Name())
		}
	case *types.Pointer:
		l.visit(u.Elem(), path)
	case interface{ Elem() types.Type }:
		l.visit(u.Elem(), path+"[]")
	}
}

// checkLosses refuses the new losses in the parameter or result v of fn, which has the given name in the client.
func (g *generator) checkLosses(fn *types.Func, v *types.Var, name string) {
	known := len(g.losses.found)
	g.losses.visit(v.Type(), name)
	for _, l := range g.losses.found[known:] {
		if typeName := lossName(l.typ); !slices.Contains(g.Lossy, typeName) {
			text := fmt.Sprintf("%s would lose %s, since %s %s. To send it anyway, add this line to the program:\n\t"+
				"//lockstep:accept lossy: %s", fn.Name(), l.path, shortName(l.typ), l.why, typeName)
			g.refusals = append(g.refusals, errors.New(g.Locate(fn.Pos(), text)))
		}
	}
}

// lossName returns the name by which a program accepts the loss of t. It has no spaces and no type arguments.
func lossName(t types.Type) string {
	if named, isNamed := t.(*types.Named); isNamed {
		return named.Obj().Pkg().Name() + "." + named.Obj().Name()
	}
	return "struct"
}

// isOpaque reports whether t is a struct that has data, all of it in unexported fields.
func isOpaque(t types.Type) bool {
	isVisible := func(f *types.Var) bool {
		return f.Exported() || (f.Embedded() && gotypes.IsStruct(gotypes.WithoutPointer(f.Type())))
	}
	return gotypes.IsStruct(t) && !hasNoData(t) && !gotypes.IsMessage(t) && !slices.ContainsFunc(gotypes.Fields(t), isVisible)
}

// hasNoData reports whether t is a lock, or a struct of nothing else.
func hasNoData(t types.Type) bool {
	lock := gotypes.WithoutPointer(t)
	if gotypes.IsNamed(lock, "sync", "Mutex") || gotypes.IsNamed(lock, "sync", "RWMutex") {
		return true
	}
	hasData := func(f *types.Var) bool { return f.Name() != "_" && !hasNoData(f.Type()) }
	return gotypes.IsStruct(t) && !slices.ContainsFunc(gotypes.Fields(t), hasData)
}

func shortName(t types.Type) string { return types.TypeString(t, (*types.Package).Name) }
