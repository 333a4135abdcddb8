package raftfsm

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// Risks are the ways in which replicas may diverge in a server, although they agree in all tests.
type Risks struct {
	// writers has the names of the methods that write replicated fields outside Apply.
	writers []string
	// arguments has the names of the constructor's arguments that Apply depends on.
	arguments []string
	// uses is the set of the uses that Apply makes of those arguments.
	uses []effects.Use
}

// Add adds the risks of a machine. methods has the machine's exported methods that no directive excuses. isLocal is as
// for IsGetter.
func (r *Risks) Add(m *Machine, methods []*types.Func, isLocal func(types.Object) bool) {
	state := m.replicated(isLocal)
	for _, method := range state.writers(methods) {
		r.writers = ordered.Add(r.writers, method.Name())
	}
	for _, arg := range state.argumentUses() {
		r.arguments = ordered.Add(r.arguments, arg.name)
		r.uses = ordered.Add(r.uses, arg.use)
	}
}

// Clauses returns the risks as text for the verdict: at most one clause for the writers, and one for the arguments.
func (r *Risks) Clauses() (clauses []string) {
	switch len(r.writers) {
	case 0:
	case 1:
		clauses = append(clauses, r.writers[0]+" writes replicated fields outside Apply")
	default:
		clauses = append(clauses, shortList(r.writers)+" write replicated fields outside Apply")
	}
	if r.arguments == nil {
		return clauses
	}

	verb, noun := "depends on", "argument"
	if slices.Equal(r.uses, []effects.Use{effects.Stores}) {
		verb = "stores"
	} else if slices.Equal(r.uses, []effects.Use{effects.Returns}) {
		verb = "returns"
	}
	if len(r.arguments) > 1 {
		noun = "arguments"
	}
	return append(clauses, fmt.Sprintf("Apply %s the constructor's %s %s, which must be the same on all replicas", verb,
		noun, shortList(r.arguments)))
}

// shortList returns "a", "a and b", or "a, b, c, d and 2 more".
func shortList(names []string) string {
	const most = 5
	if len(names) > most {
		names = append(slices.Clone(names[:most-1]), fmt.Sprint(len(names)-most+1, " more"))
	}
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
