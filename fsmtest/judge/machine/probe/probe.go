package probe

import (
	"slices"
	"sync"
)

var (
	mu        sync.Mutex
	kinds     []int
	variables []Variable
)

// Rejected is reported like a kind, by code that gives up on an entry.
const Rejected = -1

// Kind reports that the code for the kind of command number n has begun. It does nothing more than once between two
// calls of TakeKinds.
func Kind(n int) {
	mu.Lock()
	defer mu.Unlock()
	if !slices.Contains(kinds, n) {
		kinds = append(kinds, n)
	}
}

// TakeKinds returns the kinds that were reported since its last call.
func TakeKinds() []int {
	mu.Lock()
	defer mu.Unlock()
	taken := kinds
	kinds = nil
	return taken
}

// Variable is a package variable that the machine may write.
type Variable struct {
	// Name is as a directive names it, such as "counter" or "cache.entries".
	Name    string
	Pointer any
}

// Watch adds a variable. Only init functions may call it.
func Watch(name string, pointer any) { variables = append(variables, Variable{name, pointer}) }

// Variables returns the watched variables.
func Variables() []Variable { return variables }
