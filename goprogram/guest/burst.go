package guest

import (
	"cmp"
	"context"
	"runtime"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// A search runs many steps in one transaction, a burst, and then undoes them all. A step leaves out what makes a
// message slow: reflect.Call, reading the argument's type table, and the watchdog. The host limits its fuel and its
// waits. Nothing in this file runs on a replica.

// Burst describes the program for bursts. The generated main package fills it in. Methods are named by their indexes.
type Burst struct {
	Updates            []TypedUpdate
	Invariants, AtRest []int
}

// TypedUpdate is an update in a burst.
type TypedUpdate struct {
	// Step is the host's name for it.
	Step   uint64
	Method int

	prepared *preparedUpdate // set by the first call in a burst, and so undone with it
}

// preparedUpdate holds the variables that all calls of an update in a burst reuse.
type preparedUpdate struct {
	variables
	decoder codec.Decoder
}

// Update is like the function Update, for the update that step names and an argument of the given size. It then checks
// the invariants.
func (b *Burst) Update(step uint64, size int) {
	defer trapPanic()
	holdBackWorker()
	before := measureHeap()

	update := &b.Updates[slices.IndexFunc(b.Updates, func(u TypedUpdate) bool { return u.Step == step })]
	m := &methods[update.Method]
	if update.prepared == nil {
		update.prepared = &preparedUpdate{variables: m.newVariables()}
	}

	u := update.prepared
	if arg := callArgument(size); isJSON(arg) {
		m.serveJSON(arg)
	} else if err := u.decoder.Decode(arg, m.params, u.params); err != nil {
		reject(errorText(err))
	} else {
		m.Call(u.addresses)
		m.answer(u.results)
	}

	if runtime.NumGoroutine() > idleGoroutines {
		runGoroutines()
	}
	paceCollector(before)
	Check(b.Invariants)
}

// Check traps if one of the properties fails.
func Check(properties []int) {
	defer trapPanic()
	holdBackWorker()
	for _, i := range properties {
		if m := &methods[i]; !holds(m.Func) {
			trap(cmp.Or(m.Name, functionName(m.fn.Pointer())) + " fails")
		}
	}
}

// holds calls a property. The build refuses other signatures.
func holds(property any) bool {
	switch f := property.(type) {
	case func() bool:
		return f()
	case func() error:
		return f() == nil
	case func(context.Context) bool:
		return f(context.Background())
	}
	return property.(func(context.Context) error)(context.Background()) == nil
}
