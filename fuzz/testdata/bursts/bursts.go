// Package bursts has every shape of update, and everything that can go wrong in a burst.
package bursts

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"time"
)

// Mode selects the program's fault.
const (
	// Correct has none.
	Correct = iota
	// Deep breaks an invariant after many calls.
	Deep
	// Impure has an invariant that fails if its own changes are kept, as they are only in a burst.
	Impure
	// Unsettled breaks a property at rest.
	Unsettled
)

type State struct {
	mode    int
	total   int
	stack   []int8
	tickets map[string]bool
	checks  int
	signals chan int
}

func New(mode int) *State {
	s := &State{mode: mode, tickets: map[string]bool{}, signals: make(chan int, 1)}
	go func() {
		for n := range s.signals {
			s.total += n
		}
	}()
	return s
}

func (s *State) Push(n int8) { s.stack = append(s.stack, n) }

func (s *State) Pop() (int8, error) {
	if len(s.stack) == 0 {
		return 0, errors.New("empty")
	}
	n := s.stack[len(s.stack)-1]
	s.stack = s.stack[:len(s.stack)-1]
	return n, nil
}

func (s *State) Nothing() {}

type request struct {
	Name   string
	Limit  *int
	Labels map[string]int
}

// Echo has unexported types. A field that an earlier call has set must not show in a later one.
func (s *State) Echo(ctx context.Context, r request, p *request) (request, *request, error) {
	return r, p, ctx.Err()
}

func (s *State) Sum(first int, rest ...int) (total, count int) {
	s.total += first
	for _, n := range rest {
		s.total += n
	}
	return s.total, len(rest)
}

func (s *State) Untyped(fail bool) any {
	if fail {
		return errors.New("asked to fail")
	}
	return s.total
}

// Signal changes the state through a goroutine.
func (s *State) Signal(n int) { s.signals <- n }

// Stamp returns what the round provides.
func (s *State) Stamp() (time.Time, string) { return time.Now(), rand.Text() }

// Issue returns an ID from the runtime's generator, from which the invariant draws too.
func (s *State) Issue() string {
	id := fmt.Sprintf("ticket-%x", mathrand.Uint64())
	s.tickets[id] = true
	return id
}

func (s *State) Redeem(id string) error {
	if !s.tickets[id] {
		return errors.New("unknown ticket")
	}
	delete(s.tickets, id)
	return nil
}

// Misbehave does not return as an update should.
func (s *State) Misbehave(how string) {
	s.total++
	switch how {
	case "panic":
		panic("asked to")
	case "loop":
		for {
		}
	case "block":
		select {}
	case "tick":
		for range time.Tick(time.Millisecond) {
		}
	case "sleep":
		time.Sleep(time.Hour)
	case "grow":
		s.stack = make([]int8, 64<<20)
		panic("grown")
	}
}

func (s *State) InvariantShallow() error {
	mathrand.Uint64()
	if s.mode == Deep && len(s.stack) == 100 {
		return errors.New("deep")
	}
	return nil
}

func (s *State) InvariantPure() bool {
	s.checks++
	return s.mode != Impure || s.checks < 3
}

func (s *State) InvariantWithContext(ctx context.Context) error { return ctx.Err() }

func (s *State) AtRestEmpty(context.Context) bool { return s.mode != Unsettled || len(s.stack) == 0 }
