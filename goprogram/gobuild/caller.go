package gobuild

import (
	"cmp"
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// callers collects the generic functions through which the main package binds and calls the user's methods. They are
// generic so that the compiler infers the parameter and result types: the main package cannot name unexported ones.
type callers struct {
	// declared has the text of each function without its name. The function at index i is named "generic" and i.
	declared []string
	// source has the complete declarations, for the main package.
	source strings.Builder
}

// fields returns the Go source for the fields of the guest.Method that calls m, such as "Func: state.Get, Call:
// generic0(state.Get)".
func (c *callers) fields(p *program, m method) string {
	shape := shapeOf(m.fn.Signature())
	caller := c.declare(fmt.Sprintf(callerTemplate, shape.typeParams, shape.signature, shape.call))
	if !p.mayCopyReceiver(m) {
		return fmt.Sprintf("Func: %s, Call: %s(%[1]s)", m.value(), caller)
	}

	// A method value that is taken through an interface holds the pointer to the state, and so finds the current
	// receiver in each call.
	binder := c.declare(fmt.Sprintf(binderTemplate, shape.typeParams, m.fn.Name(), shape.signature))
	value := binder + "(" + cmp.Or(m.receiver, "state") + ")"
	name := p.stateType().Pkg().Name() + "." + p.stateType().Name() + "." + m.fn.Name()
	return fmt.Sprintf("Func: %s, Call: %s(%[1]s), Name: %[3]q", value, caller, name)
}

const (
	// callerTemplate adapts a method value to a function that takes the addresses of its arguments and results.
	callerTemplate = "%s(f func%s) func(guest.Addresses) { return func(v guest.Addresses) { %s } }"
	// binderTemplate takes a method value through an interface.
	binderTemplate = "%s(receiver interface{ %s%s }) func%[3]s { return receiver.%[2]s }"
)

// baseReceiver is the method.receiver for the base type of a raft.FSM.
const baseReceiver = "adapter(state).Base()"

// mayCopyReceiver reports whether m.value() may copy a part of the state, and so miss its later changes. It does for a
// value receiver, and for a method that is promoted through a pointer or an interface.
func (p *program) mayCopyReceiver(m method) bool {
	isUsers := m.receiver == "" || m.receiver == baseReceiver
	return isUsers && !types.Identical(m.fn.Signature().Recv().Type(), p.state)
}

// declare returns the name of a generic function, whose text is given from the type parameters on. Methods with the
// same numbers of parameters and results share a function.
func (c *callers) declare(function string) string {
	if !slices.Contains(c.declared, function) {
		// A method that is inlined into the main package would be missing from the engine's backtraces.
		fmt.Fprintf(&c.source, "\n//go:noinline\nfunc generic%d%s\n", len(c.declared), function)
		c.declared = append(c.declared, function)
	}
	return fmt.Sprint("generic", slices.Index(c.declared, function))
}

// methodShape has fragments of Go source for a method's signature, in which each type is replaced by a type parameter.
type methodShape struct {
	// typeParams is the list of type parameters, such as "[T0, T1 any]". It is "" if there are none.
	typeParams string
	// signature has the parameters and results, such as "(T0) (T1)".
	signature string
	// call is a statement that calls f. Its arguments and results are the variables at the guest.Addresses v.
	call string
}

func shapeOf(signature *types.Signature) methodShape {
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
	shape := methodShape{
		signature: fmt.Sprintf("(%s) (%s)", list(params), list(names[n:])),
		call:      fmt.Sprintf("f(%s)", list(variables[:n])),
	}
	if len(names) > 0 {
		shape.typeParams = "[" + list(names) + " any]"
	}
	if len(names) > n {
		shape.call = list(variables[n:]) + " = " + shape.call
	}
	return shape
}
