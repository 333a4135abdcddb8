package gobuild

import (
	"cmp"
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// callers collects the generic functions with which the main package binds and calls methods. The compiler infers their
// types, since the main package cannot name unexported ones.
type callers struct {
	declared []string
	source   strings.Builder
}

// fields returns the fields of a guest.Method that lead to m.
func (c *callers) fields(p *program, m method) string {
	shape := shapeOf(m.fn.Signature())
	caller := c.declare(fmt.Sprintf(callerTemplate, shape.typeParams, shape.signature, shape.call))
	if !p.mayCopyReceiver(m) {
		return fmt.Sprintf("Func: %s, Call: %s(%[1]s)", m.value(), caller)
	}

	// The method value of an interface keeps the pointer, and finds the receiver anew in each call.
	binder := c.declare(fmt.Sprintf(binderTemplate, shape.typeParams, m.fn.Name(), shape.signature))
	value := binder + "(" + cmp.Or(m.receiver, "state") + ")"
	name := p.stateType().Pkg().Name() + "." + p.stateType().Name() + "." + m.fn.Name()
	return fmt.Sprintf("Func: %s, Call: %s(%[1]s), Name: %[3]q", value, caller, name)
}

const (
	callerTemplate = "%s(f func%s) func(guest.Addresses) { return func(v guest.Addresses) { %s } }"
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

// declare adds a function that lacks its name, unless it has been added before. It returns the name.
func (c *callers) declare(function string) string {
	if !slices.Contains(c.declared, function) {
		// A method that is inlined into the main package would be missing from the engine's backtraces.
		fmt.Fprintf(&c.source, "\n//go:noinline\nfunc generic%d%s\n", len(c.declared), function)
		c.declared = append(c.declared, function)
	}
	return fmt.Sprint("generic", slices.Index(c.declared, function))
}

// methodShape has the source for a signature in which each type is a type parameter.
type methodShape struct {
	typeParams string // such as [T0, T1 any]
	signature  string // such as (T0) (T1)
	call       string // calls f with the variables at the guest.Addresses v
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
