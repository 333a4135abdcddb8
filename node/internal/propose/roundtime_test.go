package propose

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/nodetest"
)

// A round gets the leader's own time, unless that is far from what the majority's clocks say.
func TestRoundTime(t *testing.T) {
	const far = 700 * time.Hour
	for _, c := range []struct {
		name    string
		members int
		own     time.Duration
		others  []time.Duration
		want    time.Duration
	}{
		{"alone", 1, far, nil, far},
		{"all alike", 3, time.Second, []time.Duration{0, 2 * time.Second}, time.Second},
		{"far ahead", 3, far, []time.Duration{0, time.Second}, time.Second},
		{"far behind", 3, -far, []time.Duration{0, time.Second}, 0},
		{"another is far ahead", 3, 0, []time.Duration{far, time.Second}, 0},
		{"the majority is far ahead", 3, 0, []time.Duration{far, far}, far},
		{"two of three known", 3, far, []time.Duration{0}, 0},
		{"two of five known", 5, far, []time.Duration{0}, far},
		{"three of five known", 5, far, []time.Duration{0, time.Second}, time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				clocksAt := func(off time.Duration) *Clocks {
					return NewClocks(func() time.Time {
						return time.Now().Add(off)
					}, c.members, slog.New(slog.DiscardHandler))
				}
				own := clocksAt(c.own)
				for i, off := range c.others {
					var answer raft.RPCHeader
					clocksAt(off).Stamp(&answer)
					own.Observe(raft.ServerID(rune('a'+i)), answer, time.Now())
				}
				time.Sleep(time.Hour) // readings go on
				if got := time.Until(own.RoundTime()); got != c.want {
					t.Errorf("the round's time is %v off, want %v", got, c.want)
				}
				if _, text := own.Warning(0); (text != "") != (c.want != c.own) {
					t.Errorf("the status says %q", text)
				}
			})
		})
	}
}

// A replica that applies a round from the future logs that once, and again when its clock has caught up.
func TestTimeOfRoundsStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &nodetest.Log{}
		c := NewClocks(time.Now, 3, slog.New(slog.NewTextHandler(log, nil)))
		ahead := time.Now().Add(time.Hour).UnixNano()
		c.Applied(time.Now().UnixNano())
		c.Applied(ahead)
		c.Applied(ahead + 1)
		if by, text := c.Warning(ahead + 1); by.Round(time.Second) != time.Hour ||
			!strings.Contains(text, "1h0m0s ahead of the clock") ||
			!strings.Contains(text, "timers wait") {
			t.Errorf("%v: %s", by, text)
		}
		time.Sleep(time.Hour)
		c.Applied(ahead + 2)
		if by, text := c.Warning(ahead + 2); by != 0 || text != "" {
			t.Errorf("%v: %s", by, text)
		}
		if got := log.String(); strings.Count(got, "stands still") != 1 || !strings.Contains(got, "agents' calls") ||
			strings.Count(got, "caught up with the time") != 1 {
			t.Errorf("the log says:\n%s", got)
		}
	})
}

// A slow response, or one without a clock reading, is ignored.
func TestReadingsOfClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewClocks(time.Now, 3, slog.New(slog.DiscardHandler))
		var answer raft.RPCHeader
		c.Stamp(&answer)
		asked := time.Now()
		time.Sleep(2 * time.Second)
		c.Observe("a", answer, asked)
		c.Observe("b", raft.RPCHeader{Addr: []byte("n2")}, time.Now())
		c.Observe("c", raft.RPCHeader{}, time.Now())
		if len(c.readings) > 0 {
			t.Errorf("%v", c.readings)
		}
	})
}
