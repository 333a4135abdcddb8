package goclient

import (
	"cmp"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Sentinel is an exported variable or constant that is an error.
type Sentinel struct {
	types.Object
	// Label is its name in a reply to a call without codec.ExactSuffix. It is PACKAGE.NAME, so that it survives a move of
	// the package. If an earlier error has taken that, it is IMPORTPATH.NAME.
	Label string
	// ExactNames are its names in the other replies: IMPORTPATH#NAME, and PACKAGE.NAME if that is unique.
	ExactNames []string
}

// errorTable writes the field Errors of the client.Program. It lacks a PACKAGE.NAME that is not unique, which may mean
// another error in a later version of the program.
func (g *generator) errorTable() {
	g.printf("Errors: map[string]error{\n")
	byLabel := func(a, b Sentinel) int { return cmp.Compare(a.Label, b.Label) }
	for _, s := range slices.SortedFunc(slices.Values(g.Sentinels), byLabel) {
		if !g.CanImport(s.Pkg().Path()) {
			continue
		}

		keys := s.ExactNames
		if s.Label != s.Pkg().Name()+"."+s.Name() { // the module of an earlier release sends it
			keys = append(slices.Clip(keys), s.Label)
		}
		for _, key := range keys {
			g.printf("%q: %s.%s,\n", key, g.scope.qualify(s.Pkg()), s.Name())
		}
	}
	g.printf("},\n")
}

// ErrorTypeObstacle returns why the exported fields of an error of type t cannot reach a client, or "".
func ErrorTypeObstacle(t types.Type) string {
	if gotypes.HoldsMessage(t) {
		return needsProtojson
	}
	return undecodable(t)
}
