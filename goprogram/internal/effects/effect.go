package effects

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// Effect is a set of the things that code may do.
type Effect uint8

const (
	// Writes changes data that outlives the function: a package variable, or data of a parameter or captured variable.
	Writes Effect = 1 << iota
	// Reports is a write that only says what happened. It stores an error, or changes a logger, metric or trace.
	Reports
	// Escapes lets a reference to such data escape to where the analysis cannot follow it, so other code may write
	// through it.
	Escapes

	// Locks synchronizes with other goroutines, by a lock, a channel or an atomic operation.
	Locks
	// Files uses files, directly or through a database.
	Files
	// Clock reads the time.
	Clock
	// Randomness reads random numbers.
	Randomness
)

// Changes are the effects that modify data, as opposed to Escapes, which only allows a later modification.
const Changes = Writes | Reports

// Certainty says whether code has an effect. Answers are ordered, so a caller states its bias in one comparison.
type Certainty uint8

const (
	// No means that no path through the source has the effect.
	No Certainty = iota
	// Unlikely means that the source does not show the effect, and that a name speaks against it.
	Unlikely
	// Unknown means that the source neither shows the effect nor excludes it.
	Unknown
	// Likely means that the source does not show the effect, but that a name or a convention suggests it.
	Likely
	// Yes means that some path through the source has the effect.
	Yes
)

// Site is a place at which code may have an effect.
type Site struct {
	Effect Effect
	Answer Certainty
	// Pos is in the user's code. For Writes, Reports and Escapes it is within the nodes that were passed to Sites.
	Pos token.Pos
	// InCall is set if a callee has the effect Writes, Reports or Escapes. Pos is then the call's opening parenthesis.
	InCall bool
	// Variable is the package variable, parameter or receiver through which the code reaches the data, or nil.
	Variable *types.Var
	// Callee is the library's function that has the effect Locks, Files, Clock or Randomness, or nil.
	Callee *types.Func
}

// IsThroughReceiver reports whether the site reaches data of the method's receiver.
func (s Site) IsThroughReceiver() bool {
	return s.Variable != nil && s.Variable.Kind() == types.RecvVar
}

// Sites returns the places at which code, or a function that it calls, may have one of the wanted effects. A node may
// be a declaration, a statement or an expression within the graph's scope. No site has the answer No.
func (g *Graph) Sites(wanted Effect, code ...ast.Node) (sites []Site) {
	g.guard(func() { sites = g.sitesOf(wanted, code) })
	if g.Failure != nil {
		return []Site{{Effect: wanted, Answer: Unknown}}
	}
	return slices.DeleteFunc(sites, func(s Site) bool { return s.Effect&wanted == 0 || s.Answer == No })
}

func (g *Graph) sitesOf(wanted Effect, code []ast.Node) (sites []Site) {
	if wanted&(Changes|Escapes) != 0 {
		for _, n := range code {
			sites = append(sites, g.writesIn(n)...)
		}

		// The summaries keep their sites in maps, whose order is random.
		slices.SortFunc(sites, func(a, b Site) int {
			return cmp.Or(cmp.Compare(a.Pos, b.Pos), cmp.Compare(positionOf(a.Variable), positionOf(b.Variable)))
		})
	}
	if wanted&external != 0 {
		sites = append(sites, g.externalSites(code)...)
	}
	return sites
}

// Of answers whether code has any of the wanted effects.
func (g *Graph) Of(wanted Effect, code ...ast.Node) (answer Certainty) {
	for _, site := range g.Sites(wanted, code...) {
		answer = max(answer, site.Answer)
	}
	return answer
}

func positionOf(v *types.Var) token.Pos {
	if v == nil {
		return token.NoPos
	}
	return v.Pos()
}
