package sources

import (
	"runtime"
	"slices"
	"testing"
	"time"
)

// setUp reads a clock as a TestMain would, whose wait for each server takes the given number of polls. It returns all
// readings, and those that became keys.
func setUp(c *fixtureClock, polls int) (all, keys []time.Duration) {
	const poll, key, spare, issued, expires = 1, 2, 3, 4, 5
	read := func(line int) {
		now := c.read([]runtime.Frame{{Function: "app.TestMain", Line: line}}, 1)
		all = append(all, now)
		if line != poll {
			keys = append(keys, now)
		}
	}

	for range 3 {
		for range polls {
			read(poll)
			c.sleep(1, 50*time.Millisecond)
		}
		read(key)
	}
	for range 5000 {
		read(key)
	}
	for range 3 * maxStackJumps {
		read(issued)
		read(expires)
	}
	for line := range maxJumps { // a large table of literals
		read(100 + line)
		read(spare)
	}
	c.sleep(1, time.Second)
	read(spare)
	return all, keys
}

func TestFixtureClockNeverRunsBackwards(t *testing.T) {
	for _, polls := range []int{0, 3, 40} {
		first := newFixtureClock("")
		want, _ := setUp(first, polls)
		for i := 1; i < len(want); i++ {
			if want[i] <= want[i-1] {
				t.Fatalf("%d polls: read %d gives %v after %v", polls, i, want[i], want[i-1])
			}
		}
		if slept := want[len(want)-1] - want[len(want)-2]; slept < time.Second {
			t.Errorf("%d polls: a sleep of a second takes %v", polls, slept)
		}

		if got, _ := setUp(newFixtureClock(first.encodedJumps()), polls); !slices.Equal(got, want) {
			t.Errorf("%d polls: the second process reads other times than the first", polls)
		}
	}
}

func TestPollsShiftNoOtherFixture(t *testing.T) {
	for _, firstPolls := range []int{0, 3, 5000} {
		first := newFixtureClock("")
		_, want := setUp(first, firstPolls)
		for _, polls := range []int{0, 1, 40} {
			if _, got := setUp(newFixtureClock(first.encodedJumps()), polls); !slices.Equal(got, want) {
				t.Errorf("the keys after %d polls differ from those after %d", polls, firstPolls)
			}
		}
	}
}
