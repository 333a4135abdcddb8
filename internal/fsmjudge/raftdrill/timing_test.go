package raftdrill

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

func TestOutcomeLeavesOutOnlyTimes(t *testing.T) {
	type result struct {
		Rows, Times, CreatedAt int
		Time, Price            float64
		Expired                bool
	}
	ticks := 3 * time.Duration(protocol.ClockTick)
	rule := &image.Rule{Modules: []string{"github.com/lockstep-raft/lockstep"}}

	for name, c := range map[string]struct {
		a, b   any
		agrees bool
	}{
		"a duration":          {time.Duration(0), time.Hour, true},
		"a time":              {time.Unix(1, 0), time.Unix(2, 5), true},
		"seconds in a result": {[]*result{{Rows: 1}}, []*result{{Rows: 1, Time: 0.25}}, true},
		"bare seconds":        {0.0, ticks.Seconds(), true},
		"Unix time":           {result{CreatedAt: 1}, result{CreatedAt: 2}, true},
		"JSON":                {[]byte(`{"n":1}`), []byte(`{"n":1,"took_ms":3}`), true},

		"rows beside a time": {result{}, result{Rows: 1, Time: 0.25}, false},
		"rows in JSON":       {`{"n":1}`, `{"n":2,"time":3}`, false},
		"a count":            {result{Times: 1}, result{Times: 2}, false},
		"a price":            {result{}, result{Price: 0.25}, false},
		"a flag":             {result{}, result{Expired: true}, false},
		"an error":           {time.Second, errors.New("expired"), false},
		"no time":            {time.Time{}, time.Unix(2, 0), false},
		"fewer times":        {[]time.Duration{1}, []time.Duration{1, 2}, false},
	} {
		if got := outcomeOf(rule.Reply(c.a)) == outcomeOf(rule.Reply(c.b)); got != c.agrees {
			t.Errorf("%s: the outcomes agree: %t, want %t", name, got, c.agrees)
		}
	}
}
