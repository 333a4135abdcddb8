package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
)

const globalsWAT = `(module
	(global $hidden (mut i32) (i32.const 1))
	(global $unlisted i32 (i32.const -3))
	(global $shown (mut i64) (i64.const 2))
	(global $k i32 (i32.add (i32.const -3) (i32.const 10)))
	(export "k" (global $k))
	(export "shown" (global $shown))
	(global (export "product") i64 (i64.mul (i64.const -4) (i64.sub (i64.const 3) (i64.const 1))))
	(global (export "f") f32 (f32.const 1.5))
	(global (export "d") f64 (f64.const -2.5))
	(global (export "v") v128 (v128.const i64x2 3 1))
	(global (export "ref") funcref (ref.null func)))`

// listedGlobals returns the globals in the metadata of a snapshot of canister 1.
func (r *replica) listedGlobals(snapshot string) (list []string) {
	head := firstValue(r.t, r.as(nil, "read_canister_snapshot_metadata", id(1)+"; snapshot_id = "+snapshot))
	for _, g := range must(oneField(head, "globals", vectorOf(maxSnapshotGlobals, decodeGlobal))) {
		list = append(list, strings.Trim(strings.TrimPrefix(globalText(g), "variant"), "{ }"))
	}
	return list
}

func TestSnapshotGlobals_AreListedAsOnTheInternetComputer(t *testing.T) {
	for rules, want := range map[Rules]string{
		Rules4: "i32 = 1, i64 = 2",
		Rules5: "i32 = 7, i64 = 2, i64 = -8, f32 = 1069547520, f64 = 13836183955189006336, " +
			"v128 = 18446744073709551619, i32 = 1, i64 = 0",
	} {
		r := puppetsUnder(t, rules)
		wantStatus(t, r.installCode(r.createEmpty(), "install", must(canister.ParseWAT([]byte(globalsWAT)))), StatusReplied)
		snapshot := r.take(1)
		wantStatus(t, r.installCode(1, "reinstall", puppet(t, "")), StatusReplied)
		if got := strings.Join(r.listedGlobals(snapshot), ", "); got != want {
			t.Errorf("rule set %d: got %s, want %s", rules, got, want)
		}
	}
}

func TestSnapshotGlobals_AreLoaded(t *testing.T) {
	const (
		plain = `(module (global (mut i32) (i32.const 0)) (global (export "k") i32 (i32.const 7))
			(global (export "m") (mut i64) (i64.const 0)))`
		clock = `(module (import "wasi_snapshot_preview1" "poll_oneoff" (func (param i32 i32 i32 i32) (result i32)))
			(memory 0) (global (export "k") i32 (i32.const 7)))`
	)
	for _, c := range []struct {
		name, wat, globals string
		want               string // the globals of the next snapshot, or "" if the load is rejected
	}{
		{"the replica's list", plain, "i32 = 7, i64 = 5, i32 = 6, i64 = 99", "i32 = 7, i64 = 5, i32 = 6, i64 = 0"},
		{"without the counter", plain, "i32 = 7, i64 = 5, i32 = 6", "i32 = 7, i64 = 5, i32 = 6, i64 = 0"},
		{"a changed constant", plain, "i32 = 8, i64 = 5, i32 = 6", "i32 = 7, i64 = 5, i32 = 6, i64 = 0"},
		{"a clock", clock, "i32 = 7, i64 = 5, i64 = 99", "i32 = 7, i64 = 5, i64 = 0"},
		{"only the mutable ones", plain, "i32 = 6, i64 = 5", ""},
		{"a wrong type", plain, "i32 = 7, i32 = 5, i32 = 6", ""},
		{"a counter of the wrong type", plain, "i32 = 7, i64 = 5, i32 = 6, i32 = 0", ""},
		{"too many", plain, "i32 = 7, i64 = 5, i32 = 6, i64 = 0, i64 = 0", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := puppetsUnder(t, Rules5)
			r.createEmpty()
			code, given := must(canister.ParseWAT([]byte(c.wat))), strings.Split(c.globals, ", ")
			globals := vecText(given, func(g string) string { return "variant { " + g + " }" })
			which := r.beginUpload(strings.Replace(metadata(len(code), 0, 0), "vec {}", globals, 1))
			wantStatus(t, r.upload(which, "wasm_module", 0, code), StatusReplied)
			if got := r.listedGlobals(snapshotID(1, 0)); !slices.Equal(got, given) {
				t.Errorf("the uploaded snapshot has the globals %q", got)
			}
			loaded := r.as(nil, "load_canister_snapshot", which)
			if c.want == "" {
				wantRejected(t, loaded, codeReject, "do not match")
				return
			}
			wantStatus(t, loaded, StatusReplied)
			r = r.restored(r.cfg)
			if got := strings.Join(r.listedGlobals(r.take(1)), ", "); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
