package pastcalls_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/recovery/pastcalls"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

var must = archivetest.Must

// record archives the rounds that run applies, from round 3 on.
func record(t *testing.T, run func(*archivetest.Cluster)) (*timeline.Runner, timeline.Range) {
	dir, c := t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	run(c)
	c.Archive(w, 0)

	past, err := storedstate.OpenPast(t.Context(), dir, storedstate.Options{Scratch: t.TempDir()})
	must(t, err)
	t.Cleanup(past.Close)
	past.Runner.Options.OptLevel = canister.OptBaseline
	past.Runner.Options.ModuleCache = testcache.Modules()
	all := past.Timelines[0]
	return past.Runner, timeline.Range{Timeline: all, After: all.First, To: all.Last}
}

func installBank(t *testing.T) fsm.Message {
	longtest.Require(t, "builds a Go package")
	built, err := gobuild.Build(t.Context(), "testdata/bank", gobuild.Options{Cache: testcache.Builds()})
	must(t, err)
	return fsm.Message{Kind: fsm.KindInstall, Canister: "bank", Module: built.Wasm}
}

func add(account string, amount int) fsm.Message {
	return fsm.Message{Kind: fsm.KindUpdate, Canister: "bank", Method: "add_to",
		Arg: fmt.Appendf(nil, "[%q,%d]", account, amount)}
}

// list returns the calls of a method, after matching each one's line with a pattern.
func list(t *testing.T, method string, run func(*archivetest.Cluster), patterns ...string) (calls []*pastcalls.Call) {
	t.Helper()
	runner, all := record(t, run)
	l := pastcalls.Lister{Method: method, Each: func(c *pastcalls.Call) error {
		calls = append(calls, c)
		return nil
	}}
	must(t, l.List(t.Context(), runner, all))

	if len(calls) != len(patterns) {
		t.Fatalf("got %q", calls)
	}
	for i, c := range calls {
		if !regexp.MustCompile("^" + patterns[i] + "$").MatchString(c.String()) {
			t.Errorf("got %q, want %s", c, patterns[i])
		}
	}
	return calls
}

func TestListMarksRetriesAndHidesTheBootstrapEntry(t *testing.T) {
	put := fsm.Message{Kind: fsm.KindUpdate, Canister: "kv", Method: "put", Arg: []byte("k=a\nb"),
		Session: 1, Sequence: 1}
	list(t, "", func(c *archivetest.Cluster) {
		c.Round(fsm.Message{Kind: fsm.KindOpenSession},
			fsm.Charter{Cluster: c.Status().Cluster, Rules: c.Rules()}.Message())
		c.Round(put, put)
		c.Round(put, fsm.Message{Kind: fsm.KindUpdate, Canister: "a\nb", Method: "\x1b[2J"})
	}, `4 .* kv.put\("k=a\\nb"\) → \S+`, `4 .*a retry.*`, `5 .*a retry.*`,
		`5 .* "a\\nb"."\\x1b\[2J"\(\) → refused: .*[^)]`)
}

func TestListMarksCopiesOfARequest(t *testing.T) {
	list(t, "", func(c *archivetest.Cluster) {
		request := &fsm.Request{ID: fsm.RequestID{1}, Expiry: archivetest.At(4).UnixNano()}
		put := fsm.Message{Kind: fsm.KindUpdate, Canister: "kv", Method: "put",
			Extra: &fsm.MessageExtra{Request: request}}
		c.Round(put, put)
	}, `3 .*[^)]`, `3 .*a retry.*`)
}

func TestListShowsLateResults(t *testing.T) {
	text, err := os.ReadFile("../../testdata/relay/relay.wat")
	must(t, err)
	relay, err := workload.ParseModule("relay", text)
	must(t, err)
	list(t, "http_request", func(c *archivetest.Cluster) {
		c.Round(fsm.Message{Kind: fsm.KindInstall, Canister: "relay", Module: relay.Wasm})
		c.Round(fsm.Message{Kind: fsm.KindUpdate, Canister: "relay", Method: "http_request"})
		c.RunTo(8)
	}, `4 .* → pending`, `5 .* → rejected: .*the call in round 4\)`)
}

func TestListGoCalls(t *testing.T) {
	install, long := installBank(t), strings.Repeat("x", 500)
	calls := list(t, "bank.addto", func(c *archivetest.Cluster) {
		c.Round(install, add(long, 7))
		c.RunTo(5)
		c.Round(add("", 1), add("bob", -1))
	}, `3 .* bank.AddTo\("x+….*\) → 7`, `6 .* → error: "no\\naccount"`, `6 .* → trapped: panic: overdrawn.*`)

	if string(calls[0].Args) != `["`+long+`",7]` || string(calls[0].Result) != "7" || calls[1].Error != "no\naccount" {
		t.Errorf("got %#v and %#v", calls[0], calls[1])
	}
}

func TestHalfASurrogatePairIsListedAsBytes(t *testing.T) {
	install := installBank(t)
	calls := list(t, "bank.addto", func(c *archivetest.Cluster) {
		c.Round(install)
		for _, arg := range []string{`["\ud83d",1]`, `["\ud83d\ude00\\ud83d",1]`} {
			c.Round(fsm.Message{Kind: fsm.KindUpdate, Canister: "bank", Method: add("", 0).Method, Arg: []byte(arg)})
		}
	}, `.*`, `.*`)

	if calls[0].Args != nil || calls[0].ArgBytes == nil || calls[1].Args == nil {
		t.Errorf("got %#v and %#v", calls[0], calls[1])
	}
}

func TestSearch(t *testing.T) {
	install := installBank(t)
	runner, all := record(t, func(c *archivetest.Cluster) {
		c.Round(install)
		c.Round(add("alice", 5))
		c.Round(add("alice", 1)) // round 5, which the next undoes
		c.Round(add("alice", -1))
		c.RunTo(300)
		c.Round(add("bob", 1), add("alice", -9), add("alice", 0), add("alice", -5), add("alice", 2))
		c.Round(fsm.Message{Kind: fsm.KindUpdate, Canister: "bank", Method: "remove", Arg: []byte(`["alice"]`)})
		c.Round(add("carol", 5))
		c.Round(add("carol", -5), add("carol", 5), add("dave", 1), add("dave", 1), add("carol", 1))
		c.Round(slices.Insert(slices.Repeat([]fsm.Message{add("dave", 1)}, 30), 17, add("carol", 3))...)
		c.RunTo(400)
	})

	const alice = `balances["alice"]`
	for name, c := range map[string]struct {
		path      string
		after     uint64
		isSampled bool
		want      string
	}{
		"an installation": {path: "balances", after: 2, want: `^3 .*install bank`},
		"a new key":       {path: alice, after: 2, want: `^4 .*"alice", 5.* earlier 0 \[\]$`},
		"every round":     {path: alice, after: 4, want: `^5 .*5 → 6.*\[\]$`},
		"samples": {path: alice, after: 4, isSampled: true,
			want: `^301 .*"alice", -5.*undone within 25 rounds`},
		"within a round":   {path: alice, after: 6, want: `^301 .*"alice", -5.*5 → 0.* earlier 3 .*same round`},
		"a removed key":    {path: alice, after: 301, want: `^302 .*Remove`},
		"no change":        {path: `balances["bob"]`, after: 305, want: `^<nil> \[\] earlier 0 \[\]$`},
		"an undone change": {path: "balances[carol]", after: 303, want: `^304 .*"carol", -5`},
		"a large round":    {path: "balances[carol]", after: 304, want: `^305 .*"carol", 3.* earlier 17 `},
		"a typo":           {path: "balance", after: 390, want: `^no state .* no field balance, but balances`},
		"a part of a map":  {path: "balances[2:]", after: 2, want: `^invalid path`},
		"a malformed path": {path: "balances[", after: 2, want: `^invalid path`},
	} {
		search := pastcalls.Search{Runner: runner, Path: c.path, Warn: func(string) {}}
		if c.isSampled {
			search.Steps = 1
		}
		all.After = c.after
		change, err := search.Run(t.Context(), []timeline.Range{all})

		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %v earlier %d %v", change.Call, change.Changes, change.Earlier, change.Caveats)
		}
		if !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}

	search := pastcalls.Search{Runner: runner, Path: alice}
	overlapping := []timeline.Range{{Timeline: all.Timeline, After: 400, To: 400},
		{Timeline: &timeline.Timeline{First: 380, Last: 500}, After: 400, To: 500}}
	if _, err := search.Run(t.Context(), overlapping); !strings.Contains(fmt.Sprint(err), "went back") {
		t.Errorf("overlapping ranges: %v", err)
	}

	// Each pair of numbers is a range.
	run := func(path string, bounds ...uint64) *pastcalls.Change {
		var ranges []timeline.Range
		for pair := range slices.Chunk(bounds, 2) {
			ranges = append(ranges, timeline.Range{Timeline: all.Timeline, After: pair[0], To: pair[1]})
		}
		search := pastcalls.Search{Runner: runner, Path: path, Warn: func(string) {}}
		change, err := search.Run(t.Context(), ranges)
		must(t, err)
		return change
	}
	if c := run(alice, 6, 9, 310, 320); !c.InGap || c.Before != 9 || c.Round != 310 {
		t.Errorf("a change in a gap: %+v", c)
	}
	if c := run(alice, 6, 9, 290, 320); c.Round != 301 || !strings.Contains(c.Caveats[0], "rounds 9 and 290") {
		t.Errorf("a change after a gap: %+v", c)
	}

	// The next search begins after the round, so this one must show all of the round's changes.
	if c := run(alice, 300, 301); len(c.Later) != 1 || string(c.Later[0].Call.Args) != `["alice",2]` {
		t.Errorf("two changes in a round: %+v", c)
	}
	if c := run("balances[dave]", 304, 305); len(c.Later) != 29 {
		t.Errorf("30 changes in a round: %+v", c)
	}
}
