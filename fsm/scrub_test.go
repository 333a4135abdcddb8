package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// restoredAndVerified returns a replica that was restored from first's state, and has verified the files.
func restoredAndVerified(t *testing.T, first *replica, cfg Config) *replica {
	t.Helper()
	cfg.Engine = first.cfg.Engine
	r := first.restored(cfg)
	r.checkpoints = first.checkpoints
	if err := r.current.world.verifyFiles(); err != nil {
		t.Fatal(err)
	}
	return r
}

// flipInPlace flips a bit in each page of a memory of the restored checkpoint, from the given position on.
func (r *replica) flipInPlace(memory string, from uint64) {
	layer := r.current.world.checkpoint.Memory(memory).Layers[0]
	for position := from; position < layer.Len(); position++ {
		flipPage(r.t, layer, position)
	}
}

// flipPage flips a bit of a stored page, also if the file's checkpoint has been removed.
func flipPage(t testing.TB, layer *snapshot.PageFile, position uint64) {
	t.Helper()
	if err := layer.File.Chmod(0o644); err != nil {
		t.Fatal(err)
	}
	file := must(os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", layer.File.Fd()), os.O_RDWR, 0))
	defer file.Close()

	var b [1]byte
	at := int64(position+1)*memstore.PageSize - 1
	must(file.ReadAt(b[:], at))
	b[0] ^= 8
	must(file.WriteAt(b[:], at))
}

// In each case, a file changes after its verification, and the machine must stop before its bytes reach a result.
func TestCheckpointThatChangesInPlace(t *testing.T) {
	type finder func(*replica) error
	send := func(msg Message) finder {
		return func(r *replica) error {
			r.rotation.credit = -1000 // the round's own audit must not find it first
			_, err := r.ApplyRound(r.index+1, &Round{Messages: []Message{msg}})
			return err
		}
	}
	manage := func(method, arg string) finder {
		return send(update(ManagementCanister, method, string(candidArg(t, method, arg))))
	}
	audit := func(r *replica) error {
		_, err := r.Audit(t.Context())
		return err
	}
	emptyRound := func(r *replica) error {
		_, err := r.ApplyRound(r.index+1, &Round{})
		return err
	}

	chunk := []byte("chunk")
	uploaded := snapshotName(1, 0, stableMemory)
	inSnapshot := "(record { " + id(1) + "; snapshot_id = " + snapshotID(1, 0) + "; kind = variant { stable_memory = "
	for _, tc := range []struct {
		name, memory string
		find         finder
	}{
		{"audit of linear memory", memoryName(1), audit},
		{"audit of stable memory", stableName(1), audit},
		{"audit of a module", codeName(1), audit},
		{"audit of chunks", chunksName(2), audit},
		{"audit of a canister snapshot", uploaded, audit},
		{"audit of a round", memoryName(1), emptyRound},
		{"write to linear memory", memoryName(1), send(run("a", count))},
		{"write to stable memory", stableName(1), send(run("a", count+store(1)))},
		{"recompilation", codeName(1), send(Message{Kind: KindLimits, Canister: "a", Arg: []byte("Fuel=1000000")})},
		{"installation from chunks", chunksName(2), manage("install_chunked_code", chunkedArg(chunk, "", chunk))},
		{"download", uploaded, manage("read_canister_snapshot_data", inSnapshot+"record { offset = 0; size = 9 } } })")},
		{"upload", uploaded, manage(uploadData, inSnapshot+`record { offset = 0 } }; chunk = blob "x" })`)},
		{"checkpoint", stableName(1), (*replica).persistElsewhere},
		{"copy to memory", stableName(1), func(r *replica) error {
			_, err := r.MapCheckpoint(t.Context(), nil, 0)
			return err
		}},
		{"comparison", memoryName(1), func(r *replica) error { return readAll(t, r) }},
	} {
		for _, how := range []string{"restored", "mapped"} {
			if how == "mapped" && tc.memory == uploaded { // the pages of a snapshot alone stay in memory
				continue
			}
			t.Run(tc.name+"/"+how, func(t *testing.T) {
				r := puppetsUnder(t, Rules5, "a")
				r.createEmpty()
				r.one(run("a", count+fill(20)+store(1)))
				wantStatus(t, r.as(nil, "upload_chunk", id(2)+"; chunk = "+blob(chunk)), StatusReplied)
				which := r.beginUpload(metadata(8, 0, memstore.WasmPageSize))
				wantStatus(t, r.upload(which, "stable_memory", 0, bytes.Repeat(chunk, 9)), StatusReplied)

				if how == "mapped" {
					r.mapped(0).rotation = rotation{} // as after a restore
				} else {
					r = restoredAndVerified(t, r, Config{})
				}
				if err := audit(r); err != nil {
					t.Fatal(err)
				}
				r.flipInPlace(tc.memory, 0)
				mustStop(t, r, tc.name, tc.find(r))
			})
		}
	}
}

// filledReplica returns a replica with about 8 MiB of pages.
func filledReplica(t *testing.T) *replica {
	t.Helper()
	r := puppetsUnder(t, Rules5)
	wantStatus(t, r.one(install(t, "memory")), StatusReplied)
	wantStatus(t, r.one(update("memory", "fill", "area=2048 pages=2048")), StatusReplied)
	return r
}

// An idle machine finds the change in a later pass, at the stated rate. The clock is virtual.
func TestScrubOfAnIdleMachine(t *testing.T) {
	first := filledReplica(t)
	first.checkpoint()
	synctest.Test(t, func(t *testing.T) {
		r := newReplica(t, Config{Engine: first.cfg.Engine, ProveRestored: true})
		r.checkpoints = first.checkpoints
		if err := r.Restore(r.openNewest()); err != nil {
			t.Fatal(err)
		}

		time.Sleep(15 * time.Second) // the first pass runs from 10 s to 11 s, the second from 21 s to 22 s
		r.flipInPlace(memoryName(1), 2040)
		time.Sleep(6800 * time.Millisecond)
		if err := r.Stopped(); err != nil {
			t.Fatalf("too early: %v", err)
		}

		time.Sleep(400 * time.Millisecond)
		mustStop(t, r, "the second pass", r.Stopped())
	})
}

func TestAuditChargesForHashes(t *testing.T) {
	const rounds = 1000
	r := restoredAndVerified(t, filledReplica(t), Config{})
	for range rounds {
		r.apply(&Round{})
	}

	hashed, want := int(r.pages.Stats().Audited), rounds*auditRoundPages/(1+auditHashPages)
	if max(hashed-want, want-hashed) > memstore.AuditSlice {
		t.Errorf("%d rounds hashed %d pages, want about %d", rounds, hashed, want)
	}
}

// Several workers can find the same corruption. The later ones must not remove the evidence.
func TestCorruptionThatIsFoundTwice(t *testing.T) {
	r := restoredAndVerified(t, filledReplica(t), Config{})
	r.flipInPlace(memoryName(1), 0)
	w := r.current.world
	if err := errors.Join(w.verifyFiles(), w.verifyFiles()); !snapshot.IsDamage(err) {
		t.Fatal(err)
	}

	quarantined := strings.TrimSuffix(w.checkpoint.Dir, w.checkpoint.ID) + layout.QuarantinePrefix + w.checkpoint.ID
	if _, err := os.Stat(quarantined); err != nil {
		t.Error(err)
	}
}

// The state does not have a page that an overlay replaces, so its corruption must not stop what may be the only replica.
func TestAuditIgnoresSupersededPages(t *testing.T) {
	first := filledReplica(t)
	first.checkpoint()
	wantStatus(t, first.one(update("memory", "random", "area=2048 pages=8")), StatusReplied)
	r := restoredAndVerified(t, first, Config{})

	memory, flipped := r.current.world.checkpoint.Memory(memoryName(1)), 0
	base := memory.Layers[0]
	for position := range base.Len() {
		if newest, _ := memory.Find(base.PageIndex(position)); newest.Layer > 0 {
			flipPage(t, base, position)
			flipped++
		}
	}
	if _, err := r.Audit(t.Context()); err != nil || flipped == 0 {
		t.Errorf("%d superseded pages have changed; the audit returns %v", flipped, err)
	}
}

// Later checkpoints link a large memory's file, but write a small module again.
func TestCheckpointsThatShareACorruptFileAreQuarantined(t *testing.T) {
	for memory, wantKept := range map[string]int{memoryName(1): 0, codeName(1): 2} {
		r := restoredAndVerified(t, filledReplica(t), Config{})
		for range 2 {
			r.apply(&Round{})
			r.checkpoint()
		}

		flipPage(t, r.current.world.checkpoint.Memory(memory).Layers[0], 0)
		_, err := r.Audit(t.Context())
		if kept := len(must(r.checkpoints.List())); !snapshot.IsDamage(err) || kept != wantKept {
			t.Errorf("%s: %d checkpoints are left, want %d; the audit returns %v", memory, kept, wantKept, err)
		}
	}
}
