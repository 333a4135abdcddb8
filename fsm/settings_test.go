package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

func (r *replica) set(n uint64, settings string) Result {
	r.t.Helper()
	return r.asClient("update_settings", "(record { "+id(n)+"; settings = record { "+settings+" } })")
}

func (r *replica) as(caller []byte, method, fields string) Result {
	r.t.Helper()
	return r.one(Message{Kind: KindUpdate, Canister: ManagementCanister, Method: method, Caller: caller,
		Arg: candidArg(r.t, method, "(record { "+fields+" })")})
}

func wantParts(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%s\nhas no %s", text, part)
		}
	}
}

func variables(pairs ...string) string {
	var list []string
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, fmt.Sprintf("record { name = %q; value = %q }", pairs[i], pairs[i+1]))
	}
	return "environment_variables = opt vec { " + strings.Join(list, "; ") + " }"
}

func TestSettings_AreKeptAndShown(t *testing.T) {
	r := puppetsUnder(t, Rules4, "a")
	status := func(r *replica) string { return r.text("canister_status", r.as(nil, "canister_status", id(1))) }
	wantParts(t, status(r), "freezing_threshold = 2592000", "reserved_cycles_limit = 5000000000000", "cycles = 100000000000000")
	numbers := []string{"compute_allocation = 1", "memory_allocation = 2", "freezing_threshold = 3", "log_memory_limit = 4",
		"reserved_cycles_limit = 340282366920938463463374607431768211455", "minimum_incoming_canister_call_cycles = 6",
		"wasm_memory_threshold = 7", "log_visibility = variant { public }"}
	for _, setting := range numbers {
		wantStatus(t, r.set(1, strings.Replace(setting, "=", "= opt", 1)), StatusReplied)
	}
	wantStatus(t, r.set(1, variables("b", "2", "a", "1")), StatusReplied)
	for setting, want := range map[string]string{
		"compute_allocation = opt 101":                                "at most 100",
		"wasm_memory_threshold = opt 281474976710657":                 "at most 281474976710656",
		"freezing_threshold = opt 9; reply_limit = opt 1099511627776": "ReplyBytes",
		variables("a", "1", "a", "2"):                                 "twice",
		variables("a", strings.Repeat("x", 129)):                      "at most 128",
		variables(strings.Fields(strings.Repeat("a b ", 21))...):      "at most 20",
	} {
		wantRejected(t, r.set(1, setting), codeError, want)
	}
	got := status(r.restored(Config{Engine: r.cfg.Engine}))
	wantParts(t, got, append(numbers, `name = "a"`, `value = "2"`)...)
}

func TestSettings_VisibilityAdmitsReaders(t *testing.T) {
	r, viewer, stranger := puppets4(t, "a"), []byte{1}, []byte{2}
	for setting, reads := range map[string]func(caller []byte) bool{
		"log_visibility": func(c []byte) bool {
			view := must(r.View(t.Context(), NewestRound))
			defer view.Release()
			return view.MayReadLogs(1, c)
		},
		"snapshot_visibility": func(c []byte) bool { return r.as(c, "list_canister_snapshots", id(1)).Status == StatusReplied },
		"status_visibility": func(c []byte) bool {
			q := Query{Canister: ManagementCanister, Method: statusMethod, Caller: c, Arg: candidArg(t, statusMethod, "(record { "+id(1)+" })")}
			got := r.as(c, statusMethod, id(1)).Status
			if must(r.Query(q)).Status != got {
				t.Error("query and update disagree")
			}
			return got == StatusReplied
		},
	} {
		for _, c := range [][2]string{{"public", "true true true"},
			{"allowed_viewers = vec { " + principalText(viewer) + " }", "true true false"}, {"controllers", "true false false"}} {
			wantStatus(t, r.set(1, setting+" = opt variant { "+c[0]+" }"), StatusReplied)
			if got := fmt.Sprint(reads(nil), reads(viewer), reads(stranger)); got != c[1] {
				t.Errorf("%s %s: controller, viewer and stranger read: %s", setting, c[0], got)
			}
		}
	}
}

func TestSettings_MinimumCycles(t *testing.T) {
	r := puppets4(t, "a", "b")
	wantStatus(t, r.set(2, "minimum_incoming_canister_call_cycles = opt 100"), StatusReplied)
	wantNumber(t, r.ends(run("a", attach(99)+ask(2, reply("in")))), codeError)
	wantReply(t, r.ends(run("a", attach(100)+ask(2, reply("in")))), "in")
	wantReply(t, r.ends(run("b", ask(2, reply("itself")))), "itself")
	r.wantCycles(0, 0, 0)
}

func TestVariables_ReachTheCanister(t *testing.T) {
	r := puppets4(t)
	const init = `(data (i32.const 100) "b") (func (export "canister_init") (drop (call $value_size (i32.const 100) (i32.const 1))))`
	msg := Message{Kind: KindInstall, Canister: "a", Module: puppet4(t, init)}
	wantStatus(t, r.one(msg), StatusTrapped)
	msg.Extra = &MessageExtra{Variables: []Variable{{Name: "c", Value: "3"}, {Name: "b", Value: "2"}, {Name: "a"}}}
	wantStatus(t, r.one(msg), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindUpgrade, Canister: "a", Module: msg.Module}), StatusReplied)
	wantReply(t, r.one(run("a", replyVariable("c"))), "3")
	wantStatus(t, r.set(1, variables("d", "é")), StatusReplied)
	wantReply(t, r.one(run("a", replyVariable("d"))), "é")
	wantStatus(t, r.one(run("a", replyVariable("c"))), StatusTrapped)
	r.wantCycles(0, 0)
}

func TestSpecifiedID_IsNeverUsedAgain(t *testing.T) {
	r := puppets4(t, "a")
	create := func(n uint64) Result {
		return r.as(nil, "provisional_create_canister_with_cycles", "specified_id = opt "+principalText(canister.Principal(n)))
	}
	for _, n := range []uint64{4, 3, 1<<64 - 1, 2, 6} {
		wantParts(t, r.text("create", create(n)), id(n))
	}
	for _, method := range []string{"stop_canister", "delete_canister"} {
		wantStatus(t, r.as(nil, method, id(6)), StatusReplied)
	}
	r = r.restored(Config{Engine: r.cfg.Engine})
	wantRejected(t, create(1), r.since5(codeTransient), "exists already")
	wantRejected(t, create(6), r.since5(codeReject), "never used twice")
	wantRejected(t, create(0), r.since5(codeReject), "not a principal that a canister can have")
	for _, n := range []uint64{5, 7} {
		wantParts(t, r.text("create", r.as(nil, "create_canister", "")), id(n))
	}
}

// lowMemory is a hook that counts a million.
const lowMemory = `(func (export "canister_on_low_wasm_memory")
  (i64.store (i32.const 0) (i64.add (i64.load (i32.const 0)) (i64.const 1000000))))`

func TestLowMemoryHook_RunsOnceForEachCrossing(t *testing.T) {
	r := puppets4(t)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "a", Module: puppet4(t, lowMemory)}), StatusReplied)
	threshold := func(pages int) string { return fmt.Sprintf("wasm_memory_threshold = opt %d", pages<<16) }
	wantStatus(t, r.set(1, "wasm_memory_limit = opt 655360; "+threshold(7)), StatusReplied)
	wantNumber(t, r.one(run("a", fill(20)+replyCount)), 0) // 3 of 10 pages: exactly the threshold is left
	wantStatus(t, r.one(run("a", fill(16)+trap)), StatusTrapped)
	got := r.apply(&Round{Messages: []Message{run("a", fill(16)+replyCount), run("a", fill(16)+replyCount)}}).Results
	wantNumber(t, got[0], 0)
	wantNumber(t, got[1], 1e6)

	wantStatus(t, r.set(1, threshold(1)), StatusReplied)
	wantStatus(t, r.one(change(KindStop, "a")), StatusReplied)
	wantStatus(t, r.set(1, threshold(9)), StatusReplied)
	if r = r.restored(Config{Engine: r.cfg.Engine}); r.HasWork() {
		t.Fatal("the hook of a stopped canister is due")
	}
	wantStatus(t, r.one(change(KindStart, "a")), StatusReplied)
	if r.rest(); r.count("a") != 2e6 {
		t.Errorf("count %d after the second crossing", r.count("a"))
	}

	wantStatus(t, r.set(1, threshold(4)), StatusReplied)
	e := explored{NewExplorer(r.Machine), t}
	e.send(run("a", fill(32)))
	e.wantCount("a", 3e6)
}

func TestCanisterInfo_ListsTheNewestChanges(t *testing.T) {
	r := puppets4(t, "a", "b")
	info := func(n int) string {
		return r.text("canister_info", r.asPuppet("a", "canister_info", fmt.Sprintf("(record { %s; num_requested_changes = opt %d })", id(2), n)))
	}
	wantStatus(t, r.one(Message{Kind: KindUpgrade, Canister: "b", Module: puppet4(t, "")}), StatusReplied)
	wantStatus(t, r.load(2, r.take(2)), StatusReplied)
	wantStatus(t, r.as(nil, "uninstall_code", id(2)), StatusReplied)
	wantParts(t, info(9), "total_num_changes = 5", "creation", "variant { install }", "variant { upgrade }", "load_snapshot",
		"code_uninstall", "from_user")
	for range maxHistory {
		wantStatus(t, r.set(2, `controllers = opt vec { principal "2vxsx-fae" }`), StatusReplied)
	}
	for asked, want := range map[int]int{0: 0, 2: 2, 99: maxHistory} {
		if got := info(asked); strings.Count(got, "controllers_change") != want || strings.Contains(got, "creation") {
			t.Errorf("asked for %d: %s", asked, got)
		}
	}
	wantRejected(t, r.as(nil, "canister_info", id(2)), r.since5(codeReject), "only canisters")
}

// Two states that differ only in what Rules4 add are told apart by name.
func TestContents_NameWhatRules4Add(t *testing.T) {
	r := puppets4(t, "a")
	describe := func() CanisterContents {
		table := r.state.canister(1).table(r.pages)
		return table.contents()
	}
	before := describe()
	r.set(1, variables("v", "1")+"; freezing_threshold = opt 1; log_visibility = opt variant { public }")
	r.take(1)
	r.one(run("a", burn(1)))
	after := describe()
	for _, name := range []string{`variable "v"`, "settings", "visibility", "snapshot 0"} {
		if before.Details[name] == after.Details[name] {
			t.Errorf("%s is %q in both", name, after.Details[name])
		}
	}
	if before.Cycles == after.Cycles {
		t.Error("the balances are equal")
	}
}
