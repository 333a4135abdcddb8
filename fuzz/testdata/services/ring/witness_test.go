package ring

import (
	"flag"
	"testing"
)

var bug = flag.Int("bug", 0, "the argument of New")

func holds(t interface{ Fatal(...any) }, q *Queue) {
	if err := q.InvariantItems(); err != nil {
		t.Fatal(err)
	}
}

// TestBug1 fails with -bug 1: a ring of 64 shrinks while its items wrap around the end.
func TestBug1(t *testing.T) {
	q := New(*bug)
	for i := range 33 {
		q.Append(i + 1)
	}
	q.Rotate(32)
	for range 17 {
		q.Remove(0)
	}
	holds(t, q)
}

// TestBug2 fails with -bug 2: a full ring of 32 is rotated.
func TestBug2(t *testing.T) {
	q := New(*bug)
	for i := range 32 {
		q.Append(i)
	}
	q.Rotate(16)
	holds(t, q)
}
