package gopackage

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gopackage/metadata"
)

// burstFile returns the file of the main package that exports metadata.BurstExport.
func (s *source) burstFile(p *program, guestPath string) []byte {
	var updates, cases, callers strings.Builder
	var invariants, atRest []int
	var shapes []string
	for i, m := range p.methods {
		switch {
		case m.kind == update:
			shape := typedCaller(m.fn.Signature())
			if !slices.Contains(shapes, shape) {
				fmt.Fprintf(&callers, "\nfunc call%d%s", len(shapes), shape)
				shapes = append(shapes, shape)
			}
			fmt.Fprintf(&updates, "\t\t{Step: %#x, Method: %d},\n", metadata.BurstUpdate(m.name), i)
			fmt.Fprintf(&cases, "\tcase %d:\n\t\tcall%d(v, %s)\n", i, slices.Index(shapes, shape), m.value())
		case m.kind == property && strings.HasPrefix(m.name, "at_rest_"):
			atRest = append(atRest, i)
		case m.kind == property:
			invariants = append(invariants, i)
		}
	}
	return fmt.Appendf(nil, burstTemplate, languageVersion, guestPath, &updates, invariants, atRest,
		metadata.BurstExport, metadata.BurstInvariants, metadata.BurstAtRest, &cases, &callers)
}

// typedCaller returns a generic function, without its name, that calls a method of the given signature. v points to the
// parameters and then the results. The compiler infers the types, since the main package cannot name unexported ones.
func typedCaller(signature *types.Signature) string {
	n := signature.Params().Len()
	var names, variables []string
	for i := range n + signature.Results().Len() {
		names = append(names, fmt.Sprint("T", i))
		variables = append(variables, fmt.Sprintf("*(*T%d)(v[%[1]d])", i))
	}

	params := slices.Clone(names[:n])
	if signature.Variadic() {
		params[n-1] = "..." + params[n-1]
		variables[n-1] = fmt.Sprintf("*(*[]T%d)(v[%[1]d])...", n-1)
	}

	list := func(items []string) string { return strings.Join(items, ", ") }
	typeParams, assignment := "", ""
	if len(names) > 0 {
		typeParams = "[" + list(names) + " any]"
	}
	if len(names) > n {
		assignment = list(variables[n:]) + " = "
	}
	return fmt.Sprintf("%s(v []unsafe.Pointer, f func(%s) (%s)) {\n\t%sf(%s)\n}\n", typeParams, list(params),
		list(names[n:]), assignment, list(variables[:n]))
}

const burstTemplate = `%spackage main

import (
	"unsafe"

	%q
)

var burst = guest.Burst{
	Updates: []guest.TypedUpdate{
%s	},
	Invariants: %#v,
	AtRest: %#v,
	Call: callTyped,
}

//go:wasmexport %s
func burstStep(step, size uint64) {
	switch step {
	case %d:
		guest.Check(burst.Invariants)
	case %d:
		guest.Check(burst.AtRest)
	default:
		burst.Update(step, int(size))
	}
}

func callTyped(untyped any, method int, v []unsafe.Pointer) {
	state := typed(construct, untyped)
	_ = state // a package may have no update
	switch method {
%s	}
}
%s`
