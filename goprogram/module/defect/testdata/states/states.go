// Package states has many kinds of state. The argument of New selects one, and the others stay zero.
//
// The test edits the lines that end in a comment "edit: NAME".
package states

import (
	"errors"
	"fmt"
	"math/rand/v2"
)

var ErrUnknown = errors.New("unknown kind") // edit: text

type State struct {
	kind string
	plain
	standard
	machines
	functions
	hooks
	libraries
	// edit: field
}

// kind is a kind of state. setUp runs in New, and may be nil. show describes the state by using it as a program would.
type kind struct {
	setUp  func(*State)
	change func(*State, *rand.Rand)
	show   func(*State) any
}

// kindOf is no table, since an upgrade watches package variables.
func kindOf(name string) (k kind) {
	groups := []func(string) kind{plainKind, standardKind, machineKind, functionKind, hookKind, libraryKind}
	for _, group := range groups {
		if k = group(name); k.change != nil {
			break
		}
	}
	return k
}

func New(name string) (*State, error) {
	s, k := &State{kind: name}, kindOf(name)
	// edit: New
	if k.change == nil {
		return nil, ErrUnknown
	}
	if k.setUp != nil {
		k.setUp(s)
	}
	return s, nil
}

// Change makes n changes, which depend only on the seed and the state.
func (s *State) Change(seed uint64, n int) {
	r, k := rand.New(rand.NewPCG(seed, 1)), kindOf(s.kind)
	for range n {
		k.change(s, r)
	}
}

//lockstep:query
func (s *State) Show() string { return fmt.Sprint(kindOf(s.kind).show(s)) }

// edit: method

func word(r *rand.Rand) string { return fmt.Sprint("w", r.IntN(40)) }
