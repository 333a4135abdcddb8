package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// snapshotID returns the ID of a canister's snapshot as Candid text.
func snapshotID(owner CanisterID, number uint64) string {
	return blob((&canisterSnapshot{Number: number}).id(owner))
}

// take takes a snapshot and returns its ID as Candid text.
func (r *replica) take(n uint64) string {
	r.t.Helper()
	got := r.as(nil, "take_canister_snapshot", id(n))
	wantStatus(r.t, got, StatusReplied)
	return blob(must(blobField(must(candid.Args(got.Reply))[0], "id")))
}

func (r *replica) load(n uint64, snapshot string) Result {
	r.t.Helper()
	return r.as(nil, "load_canister_snapshot", id(n)+"; snapshot_id = "+snapshot)
}

func (r *replica) rootOf(n CanisterID) pagetrie.Hash { return r.state.canister(n).State.Root(r.pages) }

// livePages returns the number of pages in the store, once the window of old states has moved on.
func (r *replica) livePages() int {
	for range 2 * (r.cfg.StatesKept + 2) { // a memory is dropped, then its pages are freed
		r.apply(&Round{})
	}
	return int(r.pages.Stats().Live)
}

func TestSnapshots_BringBackModuleAndState(t *testing.T) {
	r := puppets4(t, "a", "b")
	r.one(run("a", count+fill(20)+store(1)+certify("one")))
	r.as(nil, "upload_chunk", id(1)+`; chunk = blob "chunk"`)
	want, first := r.rootOf(1), r.take(1)
	r.one(run("a", count+fill(40)+store(1)+store(2)+certify("two")))
	later, second := r.rootOf(1), r.take(1)
	wantStatus(t, r.one(Message{Kind: KindReinstall, Canister: "a", Module: module(t, "counter")}), StatusReplied)
	wantStatus(t, r.as(nil, "clear_chunk_store", id(1)), StatusReplied)
	r.livePages()
	for _, r := range []*replica{r.restored(Config{Engine: r.cfg.Engine}), r} {
		for _, n := range []uint64{1, 2} {
			wantStatus(t, r.load(n, first), StatusReplied)
			if c := r.state.canister(CanisterID(n)); r.rootOf(c.ID) != want || string(must(c.chunks.read(r.pages, 0))) != "chunk" {
				t.Errorf("canister %d is not as in the snapshot", n)
			}
		}
		wantNumber(t, r.one(run("a", count+store(1)+replyCount)), 2)
		wantNumber(t, r.one(run("b", count+count+store(1)+replyCount)), 3)
		if wantStatus(t, r.load(1, second), StatusReplied); r.rootOf(1) != later {
			t.Error("the second snapshot has changed")
		}
	}
}

func TestSnapshots_Refusals(t *testing.T) {
	r := puppetsUnder(t, Rules4, "a", "b")
	r.one(run("a", fill(32)))
	first, stranger := r.take(1), []byte{9}
	for _, method := range []string{"take_canister_snapshot", "list_canister_snapshots"} {
		wantRejected(t, r.as(stranger, method, id(1)), codeError, "not a controller")
	}
	wantRejected(t, r.as(stranger, "delete_canister_snapshot", id(1)+"; snapshot_id = "+first), codeError, "not a controller")
	wantRejected(t, r.as(nil, "delete_canister_snapshot", id(2)+"; snapshot_id = "+first), codeError, "has no snapshot")
	wantRejected(t, r.load(1, `blob "x"`), codeError, "too short")
	wantRejected(t, r.load(1, blob(make([]byte, 100_000))), codeError, "too long")
	wantStatus(t, r.set(2, `wasm_memory_limit = opt 131072; controllers = opt vec { principal "2vxsx-fae"; `+principalText(stranger)+" }"), StatusReplied)
	wantRejected(t, r.load(2, first), codeError, "limits")
	wantRejected(t, r.as(stranger, "load_canister_snapshot", id(2)+"; snapshot_id = "+first), codeError, `not a controller of canister "a"`)
	r.one(run("a", ask(2, ask(2, reply("")))))
	wantRejected(t, r.load(1, first), codeError, "stop it first")
	for range maxSnapshots - 1 {
		r.take(1)
	}
	wantRejected(t, r.as(nil, "take_canister_snapshot", id(1)), codeError, "as many as it may")
	wantStatus(t, r.as(nil, "take_canister_snapshot", id(1)+"; uninstall_code = opt true; replace_snapshot = opt "+first), StatusReplied)
	wantRejected(t, r.load(1, first), codeError, "has no snapshot")
	wantRejected(t, r.as(nil, "take_canister_snapshot", id(1)), codeError, "has no module")
	if list := must(must(candid.Args(r.as(nil, "list_canister_snapshots", id(1)).Reply))[0].Vec(99)); len(list) != maxSnapshots {
		t.Errorf("%d snapshots are listed", len(list))
	}
}

// A canister's root does not distinguish empty certified data from none, so its snapshot's hash must not either.
func TestSnapshots_OfEqualStatesAreEqual(t *testing.T) {
	var roots []pagetrie.Hash
	for _, data := range [][]byte{nil, {}} {
		r := puppets4(t, "a")
		c := r.state.canister(1)
		c.State.CertifiedData = data
		r = r.restored(Config{Engine: r.cfg.Engine})
		r.take(1)
		roots = append(roots, r.Latest().Root)
	}
	if roots[0] != roots[1] {
		t.Error("the roots differ")
	}
}

// countingHasher counts the pages that are hashed.
type countingHasher struct {
	store *memstore.Store
	pages *int
}

func (h countingHasher) HashValue(v pagetrie.Value) pagetrie.Hash {
	*h.pages++
	return h.store.HashValue(v)
}

// Taking a snapshot copies no page, hashes none, and reads no branch of a restored trie.
func TestSnapshots_TakingCostsTheSameAtAnySize(t *testing.T) {
	var allocations []float64
	for _, pages := range []uint16{16, 8192} {
		r := puppets4(t, "a")
		r.one(run("a", fill(pages)))
		r = r.restored(Config{Engine: r.cfg.Engine})
		memory, hashed := r.state.canister(1).State.Memory.Pages, 0
		read, _ := memory.Reading()
		live, arg := r.pages.Stats().Live, candidArg(t, "take_canister_snapshot", "(record { "+id(1)+" })")
		allocations = append(allocations, testing.AllocsPerRun(5, func() {
			w := new(roundWork)
			r.beginRound(w, &Round{})
			got := must(w.managed(&origin{Kind: fromClient, Caller: callerOf(nil)}, "take_canister_snapshot", arg))
			wantStatus(t, got, StatusReplied)
			hashCanister(&w.turn(1).record, countingHasher{r.pages, &hashed})
		}))
		if after, _ := memory.Reading(); after != read || hashed > 6*8 || r.pages.Stats().Live != live {
			t.Errorf("%d pages: %d branches read, %d pages hashed, %d added", pages, after-read, hashed, r.pages.Stats().Live-live)
		}
		t.Logf("%d pages: %d pages hashed, %v allocations", pages, hashed, allocations)
	}
	if allocations[1] > allocations[0]*1.1 {
		t.Errorf("allocations: %v", allocations)
	}
}

func TestSnapshots_StoreEachPageOnce(t *testing.T) {
	const pages = 600
	r := puppets4(t, "a")
	r.one(run("a", fill(pages)))
	alone := r.livePages()
	for range 5 {
		r.take(1)
		r.one(run("a", count+fill(3)))
	}
	r.checkpoint()
	stream := r.openNewest() // as a backup or a state transfer has it
	size := must(io.Copy(io.Discard, stream))
	stream.Close()
	other := r.restoredFromNewest()
	if most := alone + 5*6; r.livePages() > most || other.livePages() > most || size > int64(most+10)*4200 {
		t.Errorf("%d pages alone; with snapshots %d, restored %d, a stream of %d bytes", alone, r.livePages(), other.livePages(), size)
	}
	r.apply(&Round{})
	if looked, _ := r.checkpoint(); looked > 30 {
		t.Errorf("a checkpoint without changes looks at %d pages", looked)
	}
	for _, r := range []*replica{r, other} {
		wantStatus(t, r.as(nil, "uninstall_code", id(1)), StatusReplied)
		for n := range uint64(5) {
			if live := r.livePages(); live < pages {
				t.Fatalf("%d pages are left for %d snapshots", live, 5-n)
			}
			wantStatus(t, r.as(nil, "delete_canister_snapshot", id(1)+"; snapshot_id = "+snapshotID(1, (n+2)%5)), StatusReplied)
		}
		if live := r.livePages(); live != 1 { // the empty module
			t.Errorf("%d pages are left without snapshots", live)
		}
	}
}

// restoredFromNewest returns a replica that begins with the newest checkpoint.
func (r *replica) restoredFromNewest() *replica {
	other := newReplica(r.t, Config{Engine: r.cfg.Engine})
	if err := other.Restore(r.openNewest()); err != nil {
		r.t.Fatal(err)
	}
	other.index = r.index
	return other
}

func TestSnapshots_CanBeDownloaded(t *testing.T) {
	r := puppets4(t)
	code := puppet4(t, `(global (mut f32) (f32.const nan:0x200001)) (global (mut f64) (f64.const -1.5)) (global (mut i64) (i64.const -2))
		(global (mut v128) (v128.const i64x2 3 1))`)
	wantStatus(t, r.one(Message{Kind: KindInstall, Canister: "a", Module: code}), StatusReplied)
	r.one(run("a", count+store(1)+timer(1<<60)))
	sum := r.text("upload_chunk", r.as(nil, "upload_chunk", id(1)+`; chunk = blob "chunk"`))
	which := id(1) + "; snapshot_id = " + r.take(1)
	r.one(run("a", count+store(1)))
	metadata := r.as(nil, "read_canister_snapshot_metadata", which)
	wantParts(t, r.text("metadata", metadata), fmt.Sprint("wasm_module_size = ", len(code)), "f64 = -1.5", "i64 = -2",
		"v128 = 18446744073709551619", "stable_memory_size = 262144", fmt.Sprint("active = ", 1<<60))
	if !bytes.Contains(metadata.Reply, binary.LittleEndian.AppendUint32(nil, 0x7fa00001)) {
		t.Error("the NaN has lost its bits")
	}
	read := func(kind string) Result {
		return r.as(nil, "read_canister_snapshot_data", which+"; kind = variant { "+kind+" }")
	}
	for kind, want := range map[string]string{
		fmt.Sprintf("wasm_module = record { offset = 1; size = %d }", len(code)-1): string(code[1:]),
		"wasm_memory = record { offset = 0; size = 2 }":                            "\x01\x00",
		"stable_memory = record { offset = 4095; size = 3 }":                       "\x00\x01\x00",
		"wasm_chunk = " + sum: "chunk",
	} {
		got := read(kind)
		if wantStatus(t, got, StatusReplied); string(must(blobField(must(candid.Args(got.Reply))[0], "chunk"))) != want {
			t.Errorf("%s: %q", kind, got.Reply)
		}
	}
	wantRejected(t, read("stable_memory = record { offset = 18446744073709551615; size = 2 }"), r.since5(codeReject), "outside")
	wantRejected(t, read("stable_memory = record { offset = 0; size = 2000001 }"), r.since5(codeReject), "at once")
}

func TestExplorer_KeepsThePagesOfSnapshots(t *testing.T) {
	r := puppets4(t, "a", "b")
	wantStatus(t, r.set(2, "controllers = opt vec { "+principalText(canister.Principal(1))+" }"), StatusReplied)
	e := explored{NewExplorer(r.Machine), t}
	manage := func(n uint64, method, fields string) {
		e.send(run("a", managing(t, method, fields, "")))
		e.deliver(n, DeliverRequest, Steering{})
	}
	e.send(run("b", count))
	manage(1, "take_canister_snapshot", id(2))
	e.send(run("b", count))
	saved := e.Save()
	for range 2 {
		e.Collect([]SavedState{saved})
		manage(2, "load_canister_snapshot", id(2)+"; snapshot_id = "+snapshotID(2, 0))
		e.wantCount("b", 1)
		manage(3, "delete_canister_snapshot", id(2)+"; snapshot_id = "+snapshotID(2, 0))
		if err := e.Restore(saved); err != nil {
			t.Fatal(err)
		}
		e.wantCount("b", 2)
	}
}
