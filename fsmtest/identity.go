package fsmtest

import (
	"fmt"
	"reflect"
	"runtime"
	"sync"
)

// identity distinguishes a call of Run from the others that a child process may reach first.
type identity struct {
	Test    string // quoted, so that JSON keeps each byte
	Machine string // its type, and the function that makes it
	Number  int    // among the calls that are alike in both, from 1
}

// runs counts the calls of Run for each identity, ignoring the identity's number.
var runs = struct {
	sync.Mutex
	of map[identity]int
}{of: map[identity]int{}}

// identify returns the identity of this call of Run.
func (rn *runner) identify() identity {
	maker := reflect.ValueOf(rn.New)
	if rn.Open != nil {
		maker = reflect.ValueOf(rn.Open)
	}
	alike := identity{Test: fmt.Sprintf("%q", rn.t.Name()),
		Machine: rn.kind.String() + " " + runtime.FuncForPC(maker.Pointer()).Name()}
	rn.t.Cleanup(func() { // go test -count=2 runs a test of this name again
		runs.Lock()
		defer runs.Unlock()
		delete(runs.of, alike)
	})
	runs.Lock()
	defer runs.Unlock()
	runs.of[alike]++
	return identity{alike.Test, alike.Machine, runs.of[alike]}
}
