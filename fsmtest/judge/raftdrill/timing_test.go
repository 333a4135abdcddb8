package raftdrill

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

func TestOutcomeLeavesOutOnlyTimes(t *testing.T) {
	type result struct {
		Rows, Times, CreatedAt int
		Time, Price            float64
		Expired                bool
	}
	type names struct{ ElapsedMS, DurationUs, Ts, Expires, Deadline, TTLMs int }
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
		"a map":               {map[string]any{"took_ms": 0}, map[string]any{"took_ms": 1}, true},
		"other names":         {names{1, 1, 1, 1, 1, 1}, names{2, 2, 2, 2, 2, 2}, true},
		"bare UnixNano":       {time.Unix(17e8, 1).UnixNano(), time.Unix(18e8, 7777).UnixNano(), true},

		"rows beside a time": {result{}, result{Rows: 1, Time: 0.25}, false},
		"rows in JSON":       {`{"n":1}`, `{"n":2,"time":3}`, false},
		"a count in a map":   {map[string]int{"items": 1, "ts": 1}, map[string]int{"items": 2, "ts": 1}, false},
		"other keys":         {map[string]int{"a_ms": 1}, map[string]int{"b_ms": 1}, false},
		"a bare count":       {1, 2, false},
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

func TestAPluralIsNoUnitOfTime(t *testing.T) {
	for _, field := range []string{"reply.FreeCPUs", "reply.VMs", "reply.Items"} {
		if timeField.MatchString(field) {
			t.Errorf("%s counts as a time", field)
		}
	}
}
