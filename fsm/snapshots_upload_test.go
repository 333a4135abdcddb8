package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

const uploadMetadata, uploadData = "upload_canister_snapshot_metadata", "upload_canister_snapshot_data"

func firstValue(t testing.TB, r Result) candid.Raw {
	t.Helper()
	wantStatus(t, r, StatusReplied)
	return must(candid.Args(r.Reply))[0]
}

// metadata returns the fields of upload_canister_snapshot_metadata for canister 1, without globals.
func metadata(module, linear, stable int) string {
	return fmt.Sprintf(`%s; wasm_module_size = %d; wasm_memory_size = %d; stable_memory_size = %d; globals = vec {};
		certified_data = blob ""`, id(1), module, linear, stable)
}

// beginUpload uploads metadata, and returns the fields that name the new snapshot of canister 1.
func (r *replica) beginUpload(fields string) string {
	r.t.Helper()
	return id(1) + "; snapshot_id = " + blob(must(blobField(firstValue(r.t, r.as(nil, uploadMetadata, fields)), "snapshot_id")))
}

func (r *replica) upload(which, kind string, offset uint64, data []byte) Result {
	r.t.Helper()
	if kind != "wasm_chunk" {
		kind += fmt.Sprintf(" = record { offset = %d }", offset)
	}
	return r.as(nil, uploadData, fmt.Sprintf("%s; kind = variant { %s }; chunk = %s", which, kind, blob(data)))
}

func (r *replica) download(which, kind string, size uint64) []byte {
	r.t.Helper()
	got := r.as(nil, "read_canister_snapshot_data",
		fmt.Sprintf("%s; kind = variant { %s = record { offset = 0; size = %d } }", which, kind, size))
	return must(blobField(firstValue(r.t, got), "chunk"))
}

func TestSnapshotUpload_MovesACanisterToAnotherCluster(t *testing.T) {
	from := puppetsUnder(t, Rules5)
	code := puppet4(t, `(global (mut f32) (f32.const nan:0x200001)) (global (mut f64) (f64.const -1.5))
		(global (mut i32) (i32.const -2)) (global (mut i64) (i64.const -2)) (global (mut v128) (v128.const i64x2 3 1))`)
	wantStatus(t, from.one(Message{Kind: KindInstall, Canister: "a", Module: code}), StatusReplied)
	from.one(run("a", count+fill(20)+store(1)+certify("one")+timer(1<<60)))
	source := id(1) + "; snapshot_id = " + from.take(1)
	head := firstValue(t, from.as(nil, "read_canister_snapshot_metadata", source))
	fields := map[string]candid.Raw{"canister_id": must(candid.Args(must(candid.Encode("("+principalText(canister.Principal(1))+")", nil))))[0]}
	for _, name := range []string{"wasm_module_size", "globals", "wasm_memory_size", "stable_memory_size", "certified_data",
		"global_timer", "on_low_wasm_memory_hook_status"} {
		fields[name] = must(head.Field(name))
	}
	begin := update(ManagementCanister, uploadMetadata, string(candid.RecordOf(fields).Message()))
	wantRejected(t, puppetsUnder(t, Rules4, "a").one(begin), codeReject, "but not uploaded")

	to := puppetsUnder(t, Rules5)
	to.createEmpty()
	wantStatus(t, to.one(begin), StatusReplied)
	which := id(1) + "; snapshot_id = " + snapshotID(1, 0)
	for _, kind := range []string{"wasm_module", "wasm_memory", "stable_memory"} {
		data := from.download(source, kind, must(oneField(head, kind+"_size", clampedNat)))
		wantStatus(t, to.upload(which, kind, 99, data[99:]), StatusReplied)
		to = to.restored(Config{Engine: to.cfg.Engine})
		wantStatus(t, to.upload(which, kind, 0, data[:99]), StatusReplied)
	}
	for range 2 {
		wantStatus(t, to.upload(which, "wasm_chunk", 0, []byte("chunk")), StatusReplied)
	}
	wantParts(t, to.text("metadata", to.as(nil, "read_canister_snapshot_metadata", which)), "metadata_upload", fmt.Sprint("active = ", 1<<60))
	wantStatus(t, to.as(nil, "load_canister_snapshot", which), StatusReplied)
	c, original := to.state.canister(1), from.state.canister(1)
	if to.rootOf(1) != from.rootOf(1) || c.Module != original.Module || c.Timer != 1<<60 || len(c.chunks.list) != 1 {
		t.Errorf("the canister differs: module %s, timer %d, %d chunks", c.Module, c.Timer, len(c.chunks.list))
	}
	wantNumber(t, to.restored(Config{Engine: to.cfg.Engine}).one(run(c.Name, count+replyCount)), 2)
}

// unusedPages returns the number of pages in the store that neither canister 1 nor its snapshots use.
func (r *replica) unusedPages() int {
	c, used := r.state.canister(1), map[pagetrie.Value]bool{}
	for _, set := range append(c.snapshotMemories(), c.memories(c.State)) {
		for _, v := range set {
			for _, handle := range v.Pages.All() {
				used[handle] = true
			}
		}
	}
	return r.livePages() - len(used)
}

// Loads, further snapshots and restores share the pages of an uploaded snapshot, which later uploads replace.
func TestSnapshotUpload_ReplacesSharedPages(t *testing.T) {
	const size = 1 << 16
	r := puppetsUnder(t, Rules5)
	r.createEmpty()
	code := must(canister.ParseWAT([]byte("(module (memory 1))")))
	which := r.beginUpload(metadata(len(code), size, 0))
	wantStatus(t, r.upload(which, "wasm_module", 0, code), StatusReplied)
	want, random := make([]byte, size), rand.New(rand.NewPCG(1, 2))
	kept, unused := map[string][]byte{which: want}, 0
	for i := range 16 {
		at := random.IntN(size)
		data := bytes.Repeat([]byte{byte(i % 3 * i)}, random.IntN(size-at))
		copy(want[at:], data)
		wantStatus(t, r.upload(which, "wasm_memory", uint64(at), data), StatusReplied)
		r.livePages()
		r.checkpoint()
		switch i % 8 {
		case 1:
			wantStatus(t, r.as(nil, "load_canister_snapshot", which), StatusReplied)
		case 2:
			kept[id(1)+"; snapshot_id = "+r.take(1)] = byteSpan{r.state.canister(1).State.Memory, 0, size}.read(r.pages)
		case 4:
			r = r.restoredFromNewest()
			unused = r.unusedPages() // those that later layers of the checkpoint replace
		}
		if i%8 == 1 {
			loaded := bytes.Clone(want)
			clear(want)
			wantStatus(t, r.upload(which, "wasm_memory", 0, want), StatusReplied)
			r.livePages()
			copy(want, bytes.Repeat([]byte{255}, size/2)) // takes the pages that were freed by mistake
			wantStatus(t, r.upload(which, "wasm_memory", 0, want), StatusReplied)
			if got := (byteSpan{r.state.canister(1).State.Memory, 0, size}).read(r.pages); !bytes.Equal(got, loaded) {
				t.Fatalf("step %d: an upload has changed the canister", i)
			}
		}
		if got := r.unusedPages(); got != unused {
			t.Fatalf("step %d: the store has %d unused pages, want %d", i, got, unused)
		}
		for name, want := range kept {
			if !bytes.Equal(r.download(name, "wasm_memory", size), want) {
				t.Fatalf("step %d: %s has changed", i, name)
			}
		}
	}
	for name := range kept {
		wantStatus(t, r.as(nil, "delete_canister_snapshot", name), StatusReplied)
	}
	wantStatus(t, r.as(nil, "uninstall_code", id(1)), StatusReplied)
	if live := r.livePages(); live != unused+1 { // the empty module
		t.Errorf("%d pages are left without snapshots", live)
	}
}

func TestSnapshotUpload_Bounds(t *testing.T) {
	r := puppetsUnder(t, Rules5, "a")
	taken := r.take(1)
	const sizes = "; wasm_module_size = 8; wasm_memory_size = 0; stable_memory_size = 0; "
	for fields, want := range map[string]string{
		metadata(0, 0, 0):     "must not be 0",
		metadata(1<<40, 0, 0): "wasm_module_size: must be at most",
		metadata(8, 1<<40, 0): "wasm_memory_size: must be at most",
		metadata(8, 0, 1<<50): "stable_memory_size: must be at most",
		metadata(8, 4096, 0):  "multiples",
		metadata(8, 0, 1):     "multiples",
		id(1) + sizes + "globals = vec {}; certified_data = " + blob(make([]byte, 33)):                                          "at most 32",
		id(1) + sizes + `globals = vec { variant { i32 = 1 : int64 } }; certified_data = blob ""`:                               "globals: want",
		id(1) + sizes + `globals = vec { variant { v128 = 1` + fmt.Sprintf("%040d", 0) + ` : nat } }; certified_data = blob ""`: "globals: want",
	} {
		wantRejected(t, r.one(update(ManagementCanister, uploadMetadata, string(must(candid.Encode("(record { "+fields+" })", nil))))), codeReject, want)
	}
	which := r.beginUpload(metadata(8, 1<<22, 0))
	wantRejected(t, r.as([]byte{9}, uploadMetadata, metadata(8, 0, 0)), codeError, "not a controller")
	wantRejected(t, r.as([]byte{9}, uploadData, which+`; kind = variant { wasm_chunk }; chunk = blob ""`), codeError, "not a controller")
	wantRejected(t, r.upload(id(1)+"; snapshot_id = "+taken, "wasm_memory", 0, []byte{1}), codeReject, "cannot be changed")
	wantRejected(t, r.upload(which, "wasm_module", 8, []byte{1}), codeReject, "outside")
	wantRejected(t, r.upload(which, "stable_memory", 1<<64-1, []byte{1, 2}), codeReject, "outside")
	wantRejected(t, r.upload(which, "wasm_memory", 0, bytes.Repeat([]byte("x"), maxSnapshotRead+1)), codeReject, "at once")
	wantRejected(t, r.upload(which, "wasm_chunk", 0, bytes.Repeat([]byte("x"), chunkBytes+1)), codeError, "at most")
	for i := range maxChunks + 1 {
		wantStatus(t, r.upload(which, "wasm_chunk", 0, []byte{byte(i % maxChunks)}), StatusReplied)
	}
	wantRejected(t, r.upload(which, "wasm_chunk", 0, nil), codeError, "as many as it may")
	for range maxSnapshots - 2 {
		r.beginUpload(metadata(8, 0, 0))
	}
	wantRejected(t, r.as(nil, uploadMetadata, metadata(8, 0, 0)), codeReject, "as many as it may")
	r.beginUpload(metadata(8, 0, 0) + "; replace_snapshot = opt " + taken)
	wantRejected(t, r.load(1, taken), codeDestination, "has no snapshot")
}

// Nothing that a controller uploads may stop a replica.
func TestSnapshotUpload_IsCheckedWhenLoaded(t *testing.T) {
	r := puppetsUnder(t, Rules5, "a")
	r.one(run("a", count+timer(1<<60)))
	load := func(wat string, pages int, more string) Result {
		code := []byte(wat)
		if wat[0] == '(' {
			code = must(canister.ParseWAT(code))
		}
		which := r.beginUpload(metadata(len(code), pages<<16, 0) + more)
		wantStatus(t, r.upload(which, "wasm_module", 0, code), StatusReplied)
		return r.as(nil, "load_canister_snapshot", which)
	}
	const hook = "; on_low_wasm_memory_hook_status = opt variant { executed }"
	wantParts(t, load("nonsense", 0, "").Text, "module refused")
	wantRejected(t, load("(module (global (mut i32) (i32.const 0)))", 0, ""), codeReject, "do not match")
	wantRejected(t, load("(module (memory 2))", 1, ""), codeReject, "its module needs")
	wantRejected(t, load("(module)", 1, ""), codeReject, "its module needs")
	wantRejected(t, load("(module (memory 1))", 1, hook), codeReject, "contradicts")
	wantParts(t, load("(module (func) (table 1 funcref) (elem (i32.const 1) 0))", 0, "").Text, "outside its table")
	wantNumber(t, r.one(run("a", replyCount)), 1)

	wantStatus(t, r.set(1, "wasm_memory_threshold = opt 281474976710656"), StatusReplied)
	wantStatus(t, load("(module (memory 1))", 1, hook), StatusReplied)
	if c := r.state.canister(1); c.Timer != 1<<60 || c.LowMemory != hookExecuted {
		t.Errorf("timer %d, hook %s", c.Timer, c.LowMemory)
	}
	wantStatus(t, load("(module (memory 1))", 1, "; global_timer = opt variant { inactive }"), StatusReplied)
	if at := r.state.canister(1).Timer; at != 0 {
		t.Errorf("timer %d", at)
	}
}
