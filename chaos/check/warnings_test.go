package check

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

func TestWarnings_MethodStopsReplying(t *testing.T) {
	answers := map[rune]string{'r': "replied", 't': "trapped: full", 's': `refused: canister "c" is stopped`}
	flaky := strings.Repeat("rt", 50)
	for _, c := range []struct{ name, ends, want string }{
		{"for good", "rrrttttt", "c.put replied 3 times, then only failed from round 4 on: 5 calls, the last one trapped: full"},
		{"recovers", "rrrtttttr", ""},
		{"never replied", "tttttttt", ""},
		{"fails at random", flaky + "ttttt", ""},
		{"at random, then for good", flaky + strings.Repeat("t", 30), "from round 100 on: 31 calls"},
		{"stopped by the workload", "rrrssssss", ""},
	} {
		var h calls
		for i, end := range c.ends {
			h.add("c.put", history.Update, history.OK, answers[end])
			h[len(h)-1].Round = uint64(i + 1)
			h.add("c.put", history.Update, history.Refused, "no leader")
		}
		v := h.judge(t)
		if got := v.WarningText(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// The round of the last reply may also hold failures, and its answers may arrive at any time.
func TestWarnings_RoundWithRepliesAndFailures(t *testing.T) {
	const warning = "c.put replied 3 times, then only failed from round 3 on: 6 calls"
	for _, c := range []struct{ name, answers, want string }{
		{"in order", "r1 r2 r2 t2 t2 t3 t4 t5 t6 t7 t8", warning},
		{"failures first", "r1 t2 r2 t2 r2 t3 t4 t5 t6 t7 t8", warning},
		{"late reply", "r1 r2 t2 t8 t4 t5 t6 t7 t3 r2", warning},
		{"late reply after a recovery", "r1 t2 t3 t4 t5 t6 t7 t8 r7", ""},
		{"one mixed round", "r1 r2 t2 t2 t2 t2 t2 t2", ""},
	} {
		var h calls
		for answer := range strings.FieldsSeq(c.answers) {
			h.add("c.put", history.Update, history.OK, map[byte]string{'r': "replied", 't': "trapped: full"}[answer[0]])
			h[len(h)-1].Round = uint64(answer[1] - '0')
		}
		v := h.judge(t)
		if got := v.WarningText(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A lagging replica that has applied nothing for a long time gets a warning, unless it is running canister code.
func TestLiveness_BusyReplica(t *testing.T) {
	for method, busy := range map[string]bool{"": false, "c:heartbeat": true, "c.get" + history.QuerySuffix: false} {
		events := []history.Event{{Kind: history.Healed},
			{Kind: history.Applied, Node: 1, Round: 1}, {Kind: history.Applied, Node: 2, Round: 1},
			{Kind: history.Applied, Node: 1, Round: 2}}
		if method != "" {
			note := history.BusyNote(2, []string{method})
			note.At = time.Minute
			events = append(events, note)
		}
		p := progressTracker{nodes: make([]replicaProgress, 2), slow: map[string]int{}}
		for _, e := range append(events, history.Event{Kind: history.Ended, At: time.Minute}) {
			p.learn(&e)
		}
		if v := standstill(&p); (v == nil) != busy {
			t.Errorf("busy with %q: violation %v", method, v)
		}
	}
}

// A built-in workload that lowers limits reaches them on purpose. The user's own canisters keep their warnings.
func TestWarnings_WorkloadChangesLimits(t *testing.T) {
	var h calls
	h.add(":limits", history.Update, history.OK, "replied")
	h.add("c.put", history.Update, history.OK, "refused: argument is 9 bytes long, the cluster allows 8")
	for _, canisters := range [][]string{nil, {"c"}} {
		l := &history.Log{Header: history.Header{Replicas: 3, Canisters: canisters}, Events: h}
		if v := Judge(t.Context(), l, Config{}); len(v.Warnings) != len(canisters) {
			t.Errorf("with the canisters %v: %q", canisters, v.Warnings)
		}
	}
}

// A pass says nothing about a method of the user's whose every call fails.
func TestWarnings_MethodNeverSucceeds(t *testing.T) {
	answers := map[rune]string{'r': "replied", 'n': "no-reply", 't': "trapped: locked", 'j': "rejected: no"}
	for _, c := range []struct {
		name, ends string
		canisters  []string
		want       string
	}{
		{"always fails", "tjt", []string{"c"}, " WARNING: c.release never succeeded: 3 calls, most often trapped: locked."},
		{"replies once", "ttttttr", []string{"c"}, ""},
		{"returns without a reply", "tn", []string{"c"}, ""},
		{"is never answered", "", []string{"c"}, ""},
		{"built-in workload", "ttt", nil, ""},
	} {
		var h calls
		h.add("c.acquire", history.Update, history.OK, "replied")
		h.add("faulty.trap", history.Update, history.OK, "trapped")
		for range 9 {
			h.add("c.release", history.Update, history.Refused, "no leader")
		}
		for _, end := range c.ends {
			h.add("c.release", history.Update, history.OK, answers[end])
		}
		l := &history.Log{Header: history.Header{Replicas: 3, Canisters: c.canisters}, Events: h}
		if v := Judge(t.Context(), l, Config{}); v.WarningText() != c.want {
			t.Errorf("%s: got %q, want %q", c.name, v.WarningText(), c.want)
		}
	}
}

// The same holds for the calls of a user's command, which the other checks do not see.
func TestWarnings_CommandNeverSucceeds(t *testing.T) {
	var h calls
	h.add("c.get", history.Update, history.OK, "replied")
	h.add("c.put", history.Update, history.OK, "trapped: locked")
	h.add("d.put", history.Update, history.OK, "refused: there is no canister d")
	for i := range h {
		h[i].Command = true
	}
	l := &history.Log{Header: history.Header{Replicas: 3, Command: "make test"}, Events: h}
	want := " WARNING: the command's c.put never succeeded: 1 call, most often trapped: locked." +
		" WARNING: the command's d.put never succeeded: 1 call, most often refused: there is no canister d."
	if v := Judge(t.Context(), l, Config{}); v.WarningText() != want {
		t.Errorf("got %q, want %q", v.WarningText(), want)
	}
}
