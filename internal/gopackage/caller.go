package gopackage

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// callers collects the generic functions of the main package that make guest.Method.Call. Methods with the same numbers
// of parameters and results share one.
type callers struct {
	shapes []string
	source strings.Builder
}

// of returns the expression for the field Call of m.
func (c *callers) of(m method) string {
	shape := typedCaller(m.fn.Signature())
	if !slices.Contains(c.shapes, shape) {
		// A method that is inlined into the main package would be missing from the engine's backtraces.
		fmt.Fprintf(&c.source, "\n//go:noinline\nfunc caller%d%s", len(c.shapes), shape)
		c.shapes = append(c.shapes, shape)
	}
	return fmt.Sprintf("caller%d(%s)", slices.Index(c.shapes, shape), m.value())
}

// typedCaller returns such a function for a signature, without its name. The compiler infers the types, since the main
// package cannot name unexported ones.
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
	return fmt.Sprintf(callerTemplate, typeParams, list(params), list(names[n:]), assignment, list(variables[:n]))
}

const callerTemplate = `%s(f func(%s) (%s)) func(guest.Addresses) {
	return func(v guest.Addresses) { %sf(%s) }
}
`
