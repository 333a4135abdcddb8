package plant

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// certainSlice are the plants of an ordinary test.
const certainSlice = "missed-write"

// The moment from which a run could only fail is that of the planted bug. LOCKSTEP_CERTAIN=all looks at all plants, a list of names at those.
func TestCertain(t *testing.T) {
	if err := sim.Exact(); err != nil {
		t.Skip(err)
	}
	wanted := os.Getenv("LOCKSTEP_CERTAIN")
	if wanted == "" {
		wanted = certainSlice
	}
	pool := testPool(t)
	pool.Parallel, pool.Limit = 2, 0
	owned, failed := 0, 0
	for _, p := range All() {
		if wanted != "all" && !slices.Contains(strings.Fields(wanted), p.Name) {
			continue
		}
		c, verdict, l := certain(t, t.Context(), pool, p)
		if c == nil {
			t.Logf("%-28s did not fail", p.Name)
			continue
		}
		own := isOwn(p, c, verdict, l)
		t.Logf("%-28s own %-5v %2d runs, %s, certain %s", p.Name, own, c.Runs, verdict.Leading, c)
		failed++
		if own {
			owned++
		}
	}
	if owned*47 < failed*40 {
		t.Errorf("the moment is the bug's own for %d of %d", owned, failed)
	}
	t.Logf("the moment is the bug's own for %d of %d", owned, failed)
}

// acts are the events in which a planted bug acts that is no matter of one message. They stand in the moment, or come of it at once.
var acts = map[string][]history.Kind{
	"restore": {history.Installed, history.Diverged, history.Crashed}, "restart": {history.Crashed, history.Started}, "canary": {history.Appended},
	"checkpoint": {history.Published, history.Crashed, history.Installed}, "overlay": {history.Published, history.Crashed}, "no-f": {history.Crashed},
	"ack": {history.Crashed}, "vote": {history.Crashed, history.RoleChanged}, "log-cut": {history.Published}, "log": {history.Crashed, history.Appended}, "entries": {history.Appended},
	"commit": {history.Applied, history.Truncated, history.Crashed, history.RoleChanged}, "stale": {history.FaultBegin}, "wall-clock": {history.Started},
	"recorder": {history.Applied, history.Returned}, "raft-install-livelock": {history.Published}, "raft": {history.FaultBegin, history.Crashed, history.Installed, history.Truncated},
}

// always are bugs that are there from the first entry on: their runs can only fail from the start.
var always = []string{"wall-clock", "recorder-off-by-one", "blind-roots"}

// strikes are bugs that go wrong with every so manieth entry, be it a client's message or what came of it.
var strikes = map[string]uint64{"money-lost": 97, "call-delivered-twice": 97}

// isOwn says whether what is named is the planted bug's: the message that it went wrong with, or an event in which it acts.
func isOwn(p Plant, c *check.Certain, verdict *check.Verdict, l *history.Log) bool {
	if c.Start {
		return slices.Contains(always, p.Name)
	}
	named := slices.Clone(c.Events)
	if c.Next != nil { // Led stands near the violation, whatever the moment is
		named = append(named, *c.Next)
	}
	for _, e := range named {
		for name, kinds := range acts {
			if strings.HasPrefix(p.Name, name) && slices.Contains(kinds, e.Kind) {
				return true
			}
		}
		if e.Kind == history.Invoked && (wentWrong(&e, verdict, l) || struck(p, &e, l)) || e.Kind == history.Appended && isAbout(verdict, e.Index) {
			return true
		}
	}
	return false
}

// wentWrong says whether a violation is about a message.
func wentWrong(sent *history.Event, verdict *check.Verdict, l *history.Log) bool {
	for i := range verdict.Findings {
		v := verdict.Findings[i].Violation
		if v == nil {
			continue
		}
		ran := func(e history.Event) bool { // what is wrong with an entry may show with the next one
			return e.Kind == history.Executed && e.Session == sent.Session && e.Sequence == sent.Sequence &&
				(e.Round == v.Round || e.Round+1 == v.Round || v.Index != 0 && (e.Index == v.Index || e.Index+1 == v.Index))
		}
		if slices.Contains(v.Calls, sent.Op) || sent.Session != 0 && slices.ContainsFunc(l.Events, ran) {
			return true
		}
	}
	return false
}

// isAbout says whether a violation is about an entry, or shows with the next one.
func isAbout(verdict *check.Verdict, index uint64) bool {
	return slices.ContainsFunc(verdict.Findings, func(f check.Finding) bool {
		return f.Violation != nil && (f.Violation.Index == index || f.Violation.Index == index+1)
	})
}

// struck says whether the bug acted on a message or what came of it at once.
func struck(p Plant, sent *history.Event, l *history.Log) bool {
	each := strikes[p.Name]
	return each != 0 && slices.ContainsFunc(l.Events, func(e history.Event) bool {
		return e.Kind == history.Applied && e.Index%each == 0 && e.At >= sent.At && e.At <= sent.At+atOnce
	})
}

// atOnce is within how long what a message causes has happened.
const atOnce = 50 * time.Millisecond

// certain runs a plant until it fails, and looks for the moment.
func certain(t *testing.T, ctx context.Context, pool *sim.Pool, p Plant) (*check.Certain, *check.Verdict, *history.Log) {
	t.Helper()
	for seed := range uint64(8) {
		made, err := p.Plan(seed + 1)
		if err != nil {
			t.Fatal(err)
		}
		j := sim.Job{Plan: made, Plant: p.Name, History: filepath.Join(t.TempDir(), "history")}
		o := pool.Run(ctx, j)
		if o.Result.Verdict.Judgement != check.Violated {
			continue
		}
		c, err := pool.Certain(ctx, o)
		if err != nil {
			t.Errorf("%s: %v", p.Name, err)
		}
		f, err := os.Open(j.History)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		l, err := history.Read(f, j.History, 0)
		if err != nil {
			t.Fatal(err)
		}
		return c, &o.Result.Verdict, l
	}
	return nil, nil, nil
}

// A panic ends the process. The history still holds all that led to it.
func TestHistoryReachesAPanic(t *testing.T) {
	all := All()
	canary := all[slices.IndexFunc(all, func(p Plant) bool { return p.Name == "canary" })]
	_, _, l := certain(t, t.Context(), testPool(t), canary)
	if l == nil || !slices.ContainsFunc(l.Events, func(e history.Event) bool { return e.Kind == history.Appended && e.Index == 100 }) {
		t.Error("the history lacks entry 100, at which the canary panics")
	}
}
