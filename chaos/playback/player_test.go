package playback

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

var rehearsed = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

type fakeClock struct{ now time.Time }

func (c *fakeClock) Now() time.Time { return c.now }

func (c *fakeClock) Skip(d time.Duration) time.Duration {
	c.now = c.now.Add(d)
	return 0
}

func step(method, arg, reply string, after time.Duration) Step {
	return Step{Canister: "app", Method: method, Arg: []byte(arg), Reply: []byte(reply), At: rehearsed.Add(after),
		Succeeded: true}
}

// play lets three clients send 1500 messages, with up to three in flight. serve returns a reply, or "" to fail. play
// returns the share of each method's calls that succeeded.
func play(t *testing.T, s Sequence, clock Clock, serve func(method, arg string) string) map[string]float64 {
	t.Helper()
	encoded, err := Script{s}.Encode(1)
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewPlayer(encoded, 1, clock, nil)
	if err != nil {
		t.Fatal(err)
	}

	// Generated messages are not served. They call a method of s, since another one would keep its whole share.
	generated := func() workload.Message {
		return workload.Message{Canister: "app", Method: s[0].Method, Caller: []byte("generated")}
	}
	clients := []*Client{p.Client(generated), p.Client(generated), p.Client(generated)}
	calls, shares := map[string]float64{}, map[string]float64{}
	for range 500 {
		var sent []workload.Message
		for _, c := range clients {
			sent = append(sent, c.Next())
		}
		for i, m := range slices.Backward(sent) {
			r := fsm.Result{Status: fsm.StatusRejected}
			if m.Caller == nil {
				calls[m.Method]++
				r.Reply = []byte(serve(m.Method, string(m.Arg)))
				if len(r.Reply) > 0 {
					r.Status = fsm.StatusReplied
					shares[m.Method]++
				}
			}
			clients[i].Answered(r)
		}
	}
	for method := range shares {
		shares[method] /= calls[method]
	}
	return shares
}

// Played literally, the sequence would succeed once: its name is then taken, and the next ticket is another.
func TestSequenceSucceedsAgain(t *testing.T) {
	names, tickets := map[string]int{}, map[string]bool{}
	shares := play(t, Sequence{
		step("open", `{"name":"a"}`, `{"ticket":1}`, 0),
		step("close", `{"name":"a","ticket":1}`, `ok`, 0),
	}, nil, func(method, arg string) string {
		if method == "close" && tickets[arg] {
			delete(tickets, arg)
			return "ok"
		}
		if method == "close" || names[arg] > 0 {
			return ""
		}
		names[arg] = len(names) + 1
		tickets[fmt.Sprintf(`%s,"ticket":%d}`, strings.TrimSuffix(arg, "}"), names[arg])] = true
		return fmt.Sprintf(`{"ticket":%d}`, names[arg])
	})
	if shares["open"] < 0.4 || shares["close"] < 0.6 {
		t.Errorf("shares of successful calls: %v", shares)
	}
}

func TestTimesMoveWithTheClock(t *testing.T) {
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	clock := &fakeClock{now: start}
	seconds := rehearsed.Add(time.Hour).Unix()
	shares := play(t, Sequence{
		step("lease", fmt.Sprintf(`["2026-01-01T01:00:00Z",%d]`, seconds), "ok", 0),
		step("after", `["2026-01-01T01:00:00Z"]`, "ok", 2*time.Hour),
	}, clock, func(method, arg string) string {
		scalars := scalarsOf([]byte(arg))
		at, _ := timeOf(scalars[0].scalar, clock.now)
		if method == "after" && at.Before(clock.now) {
			return "ok"
		}
		if method == "lease" && scalars[1].text == fmt.Sprint(at.Unix()) && at.Sub(clock.now).Abs() <= 3*time.Hour {
			return "ok"
		}
		return ""
	})
	if shares["lease"] < 0.9 || shares["after"] < 1 || clock.now.Sub(start) < 100*time.Hour {
		t.Errorf("after %v, shares of successful calls: %v", clock.now.Sub(start), shares)
	}
}

func TestWaitsAreBounded(t *testing.T) {
	clock := &fakeClock{now: rehearsed}
	play(t, Sequence{step("a", "", "", 0), step("b", "", "", 150*365*value.Day)}, clock,
		func(string, string) string { return "ok" })
	if skipped := clock.now.Sub(rehearsed); skipped > maxSkipped || skipped < maxSkipped/2 {
		t.Errorf("skipped %v", skipped)
	}
}

func TestShortRecipes(t *testing.T) {
	noise := step("noise", "", "", 0)
	long := Sequence{noise, step("open", "", "", 0), noise, step("close", "", "", 0)}
	all, err := Script{long}.WithShortRecipes(func(calls Sequence) (played Sequence, _ error) {
		open := false
		for _, c := range calls {
			open = open || c.Method == "open"
			c.Succeeded = open || c.Method != "close"
			played = append(played, c)
		}
		return played, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := all.recipes()["app.close"][0].steps(all); len(got) != 2 || got[0].Method != "open" {
		t.Errorf("the shortest recipe is %v", got)
	}
}

func TestRewrite(t *testing.T) {
	encode := func(text string) string {
		message, err := candid.Encode(text, nil)
		if err != nil {
			t.Fatal(err)
		}
		return string(message)
	}
	replace := map[scalar]string{{value.Integer, "7"}: "300", {value.Text, "a"}: "longer"}
	for name, tc := range map[string]struct{ in, want string }{
		"Candid":         {encode(`(7 : nat, vec { "a"; "b" })`), encode(`(300 : nat, vec { "longer"; "b" })`)},
		"too large":      {encode(`(7 : nat8)`), encode(`(7 : nat8)`)},
		"JSON in a blob": {encode(`(blob "[7,7.5]")`), encode(`(blob "[300,7.5]")`)},
		"kind and JSON":  {"\x02" + `{"a": "a", "n":7}`, "\x02" + `{"a": "longer", "n":300}`},
		"protobuf":       {encode(`(blob "\08\07\12\03\0a\01a")`), encode(`(blob "\08\ac\02\12\08\0a\06longer")`)},
		"other bytes":    {encode(`(blob "\12\ff\07")`), encode(`(blob "\12\ff\07")`)},
	} {
		got := rewrite([]byte(tc.in), func(_ string, s scalar) scalar {
			if with, ok := replace[s]; ok {
				s.text = with
			}
			return s
		})
		if string(got) != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

// A message whose scalars all stay must keep its meaning, whatever bytes a program has replied.
func FuzzRewrite(f *testing.F) {
	for _, seed := range []string{"", `{"a":[-1,"b",1e3]}`, "DIDL\x01\x6d\x7b\x01\x00\x04\x08\x07\x12\x00", "[-0]"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		same := rewrite(message, func(_ string, s scalar) scalar { return s })
		if before, after := scalarsOf(message), scalarsOf(same); fmt.Sprint(before) != fmt.Sprint(after) {
			t.Errorf("%q became %q", message, same)
		}
	})
}
