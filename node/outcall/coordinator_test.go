package outcall

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

func TestDecide(t *testing.T) {
	// One letter for each replica: responses a and b, f failed, x absent, . not yet answered.
	for _, c := range []struct{ method, replicas, now, later string }{
		{"", "aaa", "a", "a"},
		{"", "aax", "a", "a"},
		{"", "faa", "a", "a"},
		{"", "aa.", "", "a"},
		{"", "aab", "consensus", "consensus"},
		{"", "af.", "", ""},
		{"", "afx", "down", "down"},
		{"", "ff.", "down", "down"},
		{"", "axx", "", ""},
		{"", "aaxx.", "", ""},
		{"GET", "...", "", ""},
		{"GET", "f..", "down", "down"},
		{"POST", "x.x", "", ""},
		{"POST", "xax", "a", "a"},
		{"POST", "xxx", "may have been sent", "may have been sent"},
	} {
		k := &call{results: map[string]fsm.OutcallResult{}, absent: map[string]bool{}}
		k.Request = &fsm.HTTPRequest{Method: c.method, Replicated: c.method == ""}
		voters := strings.Split("12345"[:len(c.replicas)], "")
		for i, letter := range c.replicas {
			switch k.absent[voters[i]] = letter == 'x'; letter {
			case 'a', 'b':
				k.results[voters[i]] = fsm.OutcallResult{Reply: []byte{byte(letter)}}
			case 'f':
				k.results[voters[i]] = fsm.FailedOutcall(errors.New("down"))
			}
		}
		for i, want := range []string{c.now, c.later} {
			r, decided := k.decide(voters, time.Unix(1, 0).Add(time.Duration(i)*stragglerTime))
			matches := string(r.Reply) == want || len(want) > 1 && strings.Contains(r.Text, want)
			if decided != (want != "") || decided && !matches {
				t.Errorf("%s %s, look %d: %+v, %v; want %q", c.method, c.replicas, i, r, decided, want)
			}
		}
	}
}
