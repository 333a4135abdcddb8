package fsm

import (
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

// puppetsUnder is like puppets4 under a given rule set.
func puppetsUnder(t testing.TB, rules Rules, names ...string) *replica {
	t.Helper()
	r := puppets(t)
	r.moveTo(rules)
	for _, name := range names {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: puppet4(t, "")}), StatusReplied)
	}
	return r
}

func (r *replica) moveTo(rules Rules) {
	r.t.Helper()
	wantStatus(r.t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: rules}.Message()), StatusReplied)
}

// createEmpty creates a canister without code, and returns its number.
func (r *replica) createEmpty() uint64 {
	r.t.Helper()
	n := uint64(r.state.NextCanister)
	wantStatus(r.t, r.as(nil, "create_canister", ""), StatusReplied)
	return n
}

func installFields(n uint64, mode string, module []byte) string {
	return fmt.Sprintf(`%s; mode = variant { %s }; wasm_module = %s; arg = blob ""`, id(n), mode, blob(module))
}

func (r *replica) installCode(n uint64, mode string, module []byte) Result {
	r.t.Helper()
	return r.as(nil, "install_code", installFields(n, mode, module))
}

func (r *replica) installChunked(n uint64, mode string, module []byte) Result {
	r.t.Helper()
	hash := r.as(nil, "upload_chunk", id(n)+"; chunk = "+blob(module)).Reply
	hash = hash[len(hash)-32:]
	return r.as(nil, "install_chunked_code", fmt.Sprintf(`target_canister = %s; mode = variant { %s }; arg = blob "";
		chunk_hashes_list = vec { %s }; wasm_module_hash = %s`,
		principalText(canister.Principal(n)), mode, chunkHash(hash), blob(hash)))
}

func TestInstallCode_GuardsPersistentHeaps(t *testing.T) {
	const (
		keep    = "upgrade = opt record { wasm_memory_persistence = opt variant { keep } }"
		replace = "upgrade = opt record { wasm_memory_persistence = opt variant { replace } }"
		missing = "Missing upgrade option: Enhanced orthogonal persistence requires"
	)
	plain := puppet(t, "")
	persistent := puppet(t, `(@custom "icp:private enhanced-orthogonal-persistence" "")`)
	for _, rules := range []Rules{Rules4, Rules5} {
		r := puppetsUnder(t, rules)
		for name, c := range map[string]struct {
			from, to      []byte
			mode, refusal string
		}{
			"persistent without the option": {from: persistent, to: persistent, mode: "upgrade", refusal: missing},
			"to plain without the option":   {from: persistent, to: plain, mode: "upgrade = opt record {}", refusal: missing},
			"keep for a plain module":       {from: plain, to: plain, mode: keep, refusal: "Invalid upgrade option: "},
			"empty canister":                {to: plain, mode: "upgrade", refusal: "has no module"},
			"keep":                          {from: persistent, to: persistent, mode: keep},
			"replace":                       {from: persistent, to: plain, mode: replace},
			"plain to persistent":           {from: plain, to: persistent, mode: "upgrade"},
			"the shortest module":           {from: emptyModule, to: plain, mode: "upgrade"},
		} {
			for _, upgrade := range []func(uint64, string, []byte) Result{r.installCode, r.installChunked} {
				n := r.createEmpty()
				if c.from != nil {
					wantStatus(t, r.installCode(n, "install", c.from), StatusReplied)
				}
				t.Log(rules, name)
				before, got := r.state.canister(CanisterID(n)), upgrade(n, c.mode, c.to)
				if c.refusal == "" || rules < Rules5 {
					wantStatus(t, got, StatusReplied)
					continue
				}
				wantRejected(t, got, codeError, c.refusal)
				if after := r.state.canister(CanisterID(n)); after.Version != before.Version || after.live != before.live {
					t.Errorf("%s: the refused upgrade changed the canister", name)
				}
				asMessage := Message{Kind: KindUpgrade, Canister: before.Name, Module: c.to}
				wantStatus(t, r.one(asMessage), StatusReplied)
			}
		}
	}
}

// The shortest valid module is popular in tests of canisters that manage others.
func TestInstallCode_OfTheShortestModule(t *testing.T) {
	for rules, want := range map[Rules]string{Rules4: "module_hash = null", Rules5: "module_hash = opt"} {
		r := puppetsUnder(t, Rules4)
		old := r.createEmpty()
		r.moveTo(rules)
		status := func(n uint64) string { return r.text("canister_status", r.as(nil, "canister_status", id(n))) }
		for _, n := range []uint64{old, r.createEmpty()} {
			wantParts(t, status(n), "module_hash = null")
			wantStatus(t, r.installCode(n, "install", emptyModule), StatusReplied)
			wantParts(t, status(n), want)
			wantStatus(t, r.as(nil, "uninstall_code", id(n)), StatusReplied)
			r = r.restored(r.cfg)
			wantParts(t, status(n), "module_hash = null")
		}
	}
}

// A canister that upgrades or restores itself always has a call outstanding: the one that asks for it.
func TestManagement_ReplacesCodeWhileCallsAreOutstanding(t *testing.T) {
	module := puppet4(t, "")
	for name, c := range map[string]struct {
		method, fields string
		code4          uint32
		want           Status // the callback finds its script only if the memory is kept
	}{
		"upgrade":   {method: "install_code", fields: installFields(1, "upgrade", module), code4: codeError, want: StatusNoReply},
		"reinstall": {method: "install_code", fields: installFields(1, "reinstall", module), want: StatusNoReply},
		"load":      {method: "load_canister_snapshot", code4: codeError, want: StatusReplied},
		"uninstall": {method: "uninstall_code", fields: id(1), want: StatusRejected},
	} {
		for _, rules := range []Rules{Rules4, Rules5} {
			t.Log(name, rules)
			r, pending := selfStopping(t, rules)
			fields := c.fields
			if fields == "" {
				fields = id(1) + "; snapshot_id = " + r.take(1)
			}
			got := r.as(nil, c.method, fields)
			if rules < Rules5 && c.code4 != 0 {
				wantRejected(t, got, c.code4, "stop it first")
				continue
			}
			wantStatus(t, got, StatusReplied)
			r = r.restored(r.cfg)
			if kept := len(r.state.canister(1).Calls) > 0; kept != (rules == Rules5 && c.want != StatusRejected) {
				t.Fatalf("the call is kept: %t", kept)
			} else if !kept {
				continue
			}
			r.one(change(KindStart, "a")) // fails the stop, and so runs the callback
			done := r.rest()
			if len(done) != 1 || done[0].Ref != pending {
				t.Fatalf("completed %+v", done)
			}
			wantStatus(t, done[0].Result, c.want)
			r.wantCycles(0, 0)
		}
	}
}

func TestManagement_CountsVersions(t *testing.T) {
	module := must(canister.ParseWAT([]byte(`(module
		(import "ic0" "canister_version" (func $version (result i64)))
		(global $seen (mut i64) (i64.const 0))
		(func (export "canister_init") (global.set $seen (call $version))))`)))
	for rules, want := range map[Rules]string{Rules4: "[1 2 1 4 4 6 6]", Rules5: "[0 1 1 2 3 5 6]"} {
		r := puppetsUnder(t, rules)
		n := r.createEmpty()
		got := []uint64{r.state.canister(1).Version}
		note := func(result Result) {
			wantStatus(t, result, StatusReplied)
			got = append(got, r.state.canister(1).Version)
		}
		note(r.installCode(n, "install", module))
		got = append(got, r.state.canister(1).State.Globals[0].Lo)
		note(r.installCode(n, "upgrade", module))
		for _, method := range []string{"start_canister", "stop_canister", "stop_canister"} {
			note(r.as(nil, method, id(n)))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("rule set %d: versions %v, want %s", rules, got, want)
		}
	}
}
