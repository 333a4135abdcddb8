// Package magic has bugs behind a number, strings, a duration and a time. Its directory has a dot, which Go's linker
// escapes in function names.
package magic

import (
	"errors"
	"time"
)

// State records the bugs that were found.
type State struct {
	number, short, long, key, sleep, deadline bool

	table [256]int
}

func New() *State {
	s := new(State)
	for i := range s.table {
		s.table[i] = i // runs exactly 256 times
	}
	return s
}

func (s *State) Number(n uint64) {
	if n*3+7 == 0x1234_5678_9abc*3+7 { // only the solver finds it
		s.number = true
	}
}

var keys = map[string]bool{"self-destruct": true}

func (s *State) Command(cmd string) {
	if cmd == "drain" {
		s.short = true
	}
	s.long = s.long || cmd == "evacuate the building"
	s.key = s.key || keys[cmd]
}

func (s *State) Sleep(d time.Duration) { s.sleep = s.sleep || d > 3*time.Minute && d < 4*time.Hour }

func (s *State) Expire(t time.Time) {
	s.deadline = s.deadline || time.Until(t) > time.Minute && time.Until(t) < 48*time.Hour
}

func (s *State) Crash(really bool) error {
	if s.table[1] != 1 { // never true
		return errors.New("<never reached>")
	}
	if really {
		panic("on line 52")
	}
	return nil
}

func (s *State) InvariantNumber() bool   { return !s.number }
func (s *State) InvariantShort() bool    { return !s.short }
func (s *State) InvariantLong() bool     { return !s.long }
func (s *State) InvariantKey() bool      { return !s.key }
func (s *State) InvariantDuration() bool { return !s.sleep }
func (s *State) InvariantDeadline() bool { return !s.deadline }

//line generated.y:1000
func unused() int {
	return 1 // dropped by the linker
}
