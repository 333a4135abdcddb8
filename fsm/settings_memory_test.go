package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

func (r *replica) status(n uint64) string {
	r.t.Helper()
	return r.text("canister_status", r.as(nil, "canister_status", id(n)))
}

func TestMemoryLimit_IsReportedAsGiven(t *testing.T) {
	const pages = 3_000_000_000 &^ 0xffff
	limit := func(n uint64) string { return fmt.Sprint("wasm_memory_limit = opt ", n) }
	shown := func(n uint64) string { return fmt.Sprintf("wasm_memory_limit = %d : nat", n) }
	old := puppetsUnder(t, Rules4, "a")
	wantStatus(t, old.set(1, limit(3e9)), StatusReplied)
	wantParts(t, old.status(1), shown(pages))
	wantRejected(t, old.set(1, limit(1<<48)), codeError, "over 4 GiB")

	r := puppetsUnder(t, Rules5, "a")
	wantStatus(t, r.as(nil, "create_canister", "settings = opt record { "+limit(5e9)+" }"), StatusReplied)
	for given, effective := range map[uint64]uint64{0: 4 << 30, 1 << 30: 1 << 30, 3e9: pages, 1 << 48: 4 << 30} {
		wantStatus(t, r.set(1, limit(given)), StatusReplied)
		wantStatus(t, r.set(1, "freezing_threshold = opt 1"), StatusReplied)
		r = r.restored(r.cfg)
		if wantParts(t, r.status(1), shown(given)); r.state.canister(1).Limits.MemoryBytes != effective {
			t.Errorf("%d gives the limits %+v", given, r.state.canister(1).Limits)
		}
	}
	wantRejected(t, r.set(1, limit(1<<48+1)), codeError, "must be at most")
	wantParts(t, r.status(2), shown(5e9))
	wantStatus(t, r.one(limits("a", "MemoryBytes=1048576")), StatusReplied)
	wantParts(t, r.status(1), shown(1<<20))
	for n := range uint64(2) {
		r.as(nil, "stop_canister", id(n+1))
		r.as(nil, "delete_canister", id(n+1))
	}
	if left := r.state.memory.list; len(left) > 0 {
		t.Errorf("deleted canisters leave %+v", left)
	}
}

func TestStatus_UnderRules5(t *testing.T) {
	for rules, want := range map[Rules][]string{
		Rules4: {"ready_for_migration = false", "custom_sections_size = 0 ", "wasm_chunk_store_size = 1 "},
		Rules5: {"ready_for_migration = true", "custom_sections_size = 7 ", "wasm_chunk_store_size = 1048576 "},
	} {
		r := puppetsUnder(t, rules)
		n := r.createEmpty()
		r.installCode(n, "install", puppet(t, `(@custom "icp:public open" "one")`))
		r.as(nil, "upload_chunk", id(n)+`; chunk = blob "x"`)
		r.set(n, `controllers = opt vec { principal "2vxsx-fae"; principal "2vxsx-fae" }`)
		wantParts(t, r.status(n), "ready_for_migration = false")
		r.as(nil, "stop_canister", id(n))
		wantParts(t, r.status(n), want...)
		if got := strings.Count(r.status(n), "2vxsx-fae"); (got == 1) != (rules == Rules5) {
			t.Errorf("rule set %d: the controller is listed %d times", rules, got)
		}
		if metrics := r.as(nil, "canister_metrics", id(n)); rules < Rules5 {
			wantRejected(t, metrics, codeReject, "execution is free")
		} else {
			wantParts(t, r.text("canister_metrics", metrics), "instructions = 0")
			wantRejected(t, r.as([]byte{7}, "canister_metrics", id(n)), codeError, "not a controller")
		}
	}
}

// overLimit returns a replica whose canister "a" has 201 pages of memory, and then got a limit of 10 000 000 bytes.
func overLimit(t *testing.T, rules Rules) (*replica, Result) {
	r := puppetsUnder(t, rules)
	module := puppet(t, `(func (export "canister_update grow") (drop (memory.grow (i32.sub (i32.const 201) (memory.size)))))
		(func (export "canister_query more") (drop (memory.grow (i32.const 1)))
			(if (i32.ne (memory.size) (i32.const 202)) (then unreachable)) (call $reply))`)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "a", Module: module}), StatusReplied)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "b", Module: module}), StatusReplied)
	r.one(update("a", "grow", ""))
	return r, r.set(1, "wasm_memory_limit = opt 10_000_000")
}

func TestMemoryLimit_BelowTheSizeRejectsUpdates(t *testing.T) {
	_, old := overLimit(t, Rules4)
	wantRejected(t, old, codeError, "which is more than")

	r, set := overLimit(t, Rules5)
	wantStatus(t, set, StatusReplied)
	r = r.restored(r.cfg)
	wantParts(t, r.status(1), "wasm_memory_limit = 10000000 : nat")
	const over = "13172736 bytes of memory, more than its wasm_memory_limit of 10000000"
	wantRejected(t, r.one(run("a", count+replyCount)), codeError, over)
	wantNumber(t, r.ends(run("b", ask(1, count+replyCount))), codeError)
	wantStatus(t, r.one(update("a", "more", "")), StatusReplied)
	if hook := r.state.canister(1).LowMemory; hook == hookIdle {
		t.Errorf("the hook is %s", hook)
	}
	if refusal := r.Refusal(Code{Canister: "a", Limits: "MemoryBytes=0"}); refusal != "" {
		t.Errorf("the message would not be proposed: %s", refusal)
	}

	wantStatus(t, r.set(1, "wasm_memory_limit = opt 13172736"), StatusReplied)
	wantNumber(t, r.one(run("a", count+replyCount)), 1)
	wantStatus(t, r.set(1, "wasm_memory_limit = opt 1"), StatusReplied)
	wantStatus(t, r.one(limits("a", "Fuel=1000000")), StatusReplied)
	wantRejected(t, r.one(run("a", replyCount)), codeError, "wasm_memory_limit of 1")
	wantStatus(t, r.one(limits("a", "MemoryBytes=13172736")), StatusReplied)
	wantNumber(t, r.one(run("a", replyCount)), 1)
}

func TestMemoryLimit_BelowTheSizeBindsNewCode(t *testing.T) {
	large := must(canister.ParseWAT([]byte("(module (memory 153))")))
	for _, way := range []string{"upgrade", "reinstall", "snapshot"} {
		t.Run(way, func(t *testing.T) {
			r, _ := overLimit(t, Rules5)
			wantStatus(t, r.load(1, r.take(1)), StatusReplied)
			wantRejected(t, r.one(run("a", replyCount)), codeError, "wasm_memory_limit")
			if way == "snapshot" {
				wantStatus(t, r.load(1, r.take(2)), StatusReplied)
			} else {
				wantParts(t, r.Refusal(Code{Canister: "a", Module: large}), "the limit is 152")
				wantRejected(t, r.installCode(1, way, large), codeError, "the limit is 152")
				wantStatus(t, r.installCode(1, way, puppet(t, "")), StatusReplied)
			}
			r = r.restored(r.cfg)
			wantNumber(t, r.one(run("a", count+replyCount)), 1)
			wantParts(t, r.status(1), "wasm_memory_limit = 10000000 : nat")
			if c := r.state.canister(1); c.Limits.MemoryBytes != 152<<16 || c.LowMemory != hookIdle {
				t.Errorf("limits %+v, hook %s", c.Limits, c.LowMemory)
			}
		})
	}
}
