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
