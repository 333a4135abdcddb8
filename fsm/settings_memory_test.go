package fsm

import (
	"fmt"
	"strings"
	"testing"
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
