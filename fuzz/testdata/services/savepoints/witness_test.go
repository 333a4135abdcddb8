package savepoints

import (
	"flag"
	"testing"
)

var bug = flag.Int("bug", 0, "the argument of New")

func holds(t interface{ Fatal(...any) }, s *Store) {
	if err := s.InvariantData(); err != nil {
		t.Fatal(err)
	}
}

// TestBug1 has the shortest sequence that fails with -bug 1.
func TestBug1(t *testing.T) {
	s := New(*bug)
	s.Set("a", "1")
	s.Begin()
	s.Delete("a")
	s.Begin()
	s.Set("a", "2")
	s.Commit()
	s.Rollback()
	holds(t, s)
}

// TestBug2 has the shortest sequence that fails with -bug 2.
func TestBug2(t *testing.T) {
	s := New(*bug)
	s.Set("a", "1")
	s.Begin()
	s.Begin()
	s.Set("a", "2")
	s.Begin()
	s.Delete("a")
	s.Commit()
	s.Rollback()
	holds(t, s)
}
