package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/memstore"
)

// An uploaded snapshot begins as metadata with memories of zeros. Each upload of data replaces it by a copy that has
// the new pages. Its module is validated, and compared with the metadata, only when it is loaded.

const (
	// maxSnapshotGlobals bounds the globals of an uploaded snapshot: those of a module, its clock and the counter.
	maxSnapshotGlobals = 1002
	// maxCertifiedBytes is the limit of ic0.certified_data_set.
	maxCertifiedBytes = 32
)

// The module of an uploaded snapshot can change, so snapshotHead.Module holds no hash. It is zero instead, except for
// these flags in its first byte. The values are part of the replicated state and must not change.
const (
	uploadHasTimer = 1 << iota
	uploadHasHook
)

// uploaded reports whether the snapshot was created by upload_canister_snapshot_metadata.
func (h *snapshotHead) uploaded() bool { return h.Module == canister.ModuleHash{h.Module[0]} }

// sets reports whether loading the snapshot sets the global timer (uploadHasTimer) or the hook's status (uploadHasHook).
func (h *snapshotHead) sets(flag byte) bool { return h.uploaded() && h.Module[0]&flag != 0 }

// source returns the case of the Candid type snapshot_source.
func (h *snapshotHead) source() string {
	if h.uploaded() {
		return "metadata_upload"
	}
	return "taken_from_canister"
}

func (q *request) uploadSnapshotMetadata() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	c := &t.record
	replaced, err := q.replacedSnapshot(c)
	if err == nil {
		err = c.roomForSnapshot(replaced)
	}
	if err != nil {
		return q.bad(err), nil
	}
	s, err := q.readMetadata(c)
	if err != nil {
		return q.bad(err), nil
	}
	c.snapshots = append(slices.Clip(c.snapshots), s)
	c.changeProfile(func(p *profile) { p.NextSnapshot++ })
	if replaced >= 0 {
		q.dropSnapshot(c, replaced)
	}
	return q.reply("(record { snapshot_id = " + blobText(s.id(c.ID)) + " })"), nil
}

// readMetadata returns the snapshot of c that the argument of upload_canister_snapshot_metadata describes.
func (q *request) readMetadata(c *canisterRecord) (*canisterSnapshot, error) {
	r := newFieldReader(q.arg)
	s := &canisterSnapshot{
		Number: c.profile.NextSnapshot, Time: q.next.Time, Version: c.Version, Rules: q.rules,
		CodeBytes:     readField(r, "wasm_module_size", natUpTo(q.next.Limits.ModuleBytes)),
		Globals:       readField(r, "globals", vectorOf(maxSnapshotGlobals, decodeGlobal)),
		CertifiedData: append([]byte(nil), readField(r, "certified_data", candid.Raw.Blob)...)}
	linear := readField(r, "wasm_memory_size", natUpTo(c.Limits.MemoryBytes))
	stable := readField(r, "stable_memory_size", natUpTo(c.Limits.StableBytes))
	var given bool
	if s.Timer, given = readOption(r, "global_timer", decodeTimer); given {
		s.Module[0] |= uploadHasTimer
	}
	if s.LowMemory, given = readOption(r, "on_low_wasm_memory_hook_status", decodeHookStatus); given {
		s.Module[0] |= uploadHasHook
	}
	switch {
	case *r.err != nil:
		return nil, *r.err
	case s.CodeBytes == 0:
		return nil, errors.New("wasm_module_size: must not be 0")
	case linear%memstore.WasmPageSize != 0 || stable%memstore.WasmPageSize != 0:
		return nil, errors.New("wasm_memory_size and stable_memory_size must be multiples of 64 KiB")
	case len(s.CertifiedData) > maxCertifiedBytes:
		return nil, fmt.Errorf("certified_data: %d bytes, at most %d are allowed", len(s.CertifiedData), maxCertifiedBytes)
	}
	for kind, size := range [...]uint64{linearMemory: linear, stableMemory: stable, codeMemory: s.CodeBytes} {
		s.memories[kind].Size = memstore.PageCount((size+memstore.WasmPageSize-1)/memstore.WasmPageSize) * pagesPerWasmPage
	}
	return s, nil
}

// natUpTo returns a function that decodes a natural number of at most the given value.
func natUpTo(most uint64) func(candid.Raw) (uint64, error) {
	return func(value candid.Raw) (uint64, error) {
		n, err := value.Nat()
		if err != nil {
			return 0, err
		} else if !n.IsUint64() || n.Uint64() > most {
			return 0, fmt.Errorf("must be at most %d", most)
		}
		return n.Uint64(), nil
	}
}

// decodeTimer returns the deadline of a global timer, or 0 if it is inactive.
func decodeTimer(variant candid.Raw) (uint64, error) {
	name, err := caseOf("inactive", "active")(variant)
	if err != nil || name == "inactive" {
		return 0, err
	}
	_, deadline, _ := variant.Case() // it succeeded in caseOf
	return natUpTo(math.MaxUint64)(deadline)
}

func decodeHookStatus(variant candid.Raw) (hookStatus, error) {
	names := []string{hookIdle.String(), hookReady.String(), hookExecuted.String()}
	name, err := caseOf(names...)(variant)
	return hookStatus(max(slices.Index(names, name), 0)), err
}

// globalKinds maps the types of globals to the Candid types that have the same little-endian encoding.
var globalKinds = map[program.ValType]candid.Kind{
	program.I32: candid.Int32, program.I64: candid.Int64, program.F32: candid.Float32, program.F64: candid.Float64,
}

// decodeGlobal is the inverse of globalText. It keeps the bits of a NaN.
func decodeGlobal(variant candid.Raw) (canister.Global, error) {
	id, value, err := variant.Case()
	if err != nil {
		return canister.Global{}, err
	}
	if id == candid.Hash(program.V128.String()) {
		if n, err := value.Nat(); err == nil {
			if bits, fits := systemapi.CyclesOf(n); fits {
				return canister.Global{Type: byte(program.V128), Lo: bits.Lo, Hi: bits.Hi}, nil
			}
		}
	}
	for t, kind := range globalKinds {
		if id != candid.Hash(t.String()) {
			continue
		}
		if data, ok := bytes.CutPrefix(value.Message(), candid.Header([]*candid.Type{{Kind: kind}})); ok {
			var bits [8]byte
			copy(bits[:], data)
			return canister.Global{Type: byte(t), Lo: binary.LittleEndian.Uint64(bits[:])}, nil
		}
	}
	return canister.Global{}, errors.New("want i32 : int32, i64 : int64, f32 : float32, f64 : float64 or v128 : nat")
}

func (q *request) uploadSnapshotData() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	c := &t.record
	i, err := q.namedSnapshot(c)
	if err != nil {
		return q.bad(err), nil
	}
	s := &canisterSnapshot{snapshotHead: c.snapshots[i].snapshotHead, memories: c.snapshots[i].memories}
	part, err := s.readUpload(q.arg)
	if err != nil {
		return q.bad(err), nil
	}
	var replaced memorySet
	if chunks := (chunkStore{s.Chunks, s.memories[chunksMemory]}); part.kind != chunksMemory {
		s.memories[part.kind], replaced[part.kind], err = part.write(q.machine.pages, s.memories[part.kind])
	} else if sum := sha256.Sum256(part.data); chunks.find(sum[:]) < 0 {
		if len(chunks.list) == maxChunks {
			return q.bad(chunkError("the snapshot has %d chunks, as many as it may", maxChunks)), nil
		}
		chunks, err = chunks.with(q.machine.pages, part.data)
		s.Chunks, s.memories[chunksMemory] = chunks.list, chunks.pages
	}
	if err != nil {
		return Result{}, fmt.Errorf("round %d: upload to a snapshot of canister %s: %w", q.next.Round, c.Name, err)
	}
	c.snapshots = slices.Clone(c.snapshots)
	c.snapshots[i] = s
	// A load or a restore may have shared the replaced pages. Shared.Without walks its last version, so that is empty.
	others := append(c.snapshotMemories(), c.memories(c.live.State()), memorySet{})
	q.machine.retire(nil, q.next.Round, replaced.without(others))
	return q.reply("()"), nil
}

// snapshotPart is uploaded data for one memory of a snapshot. A chunk has no offset.
type snapshotPart struct {
	kind   int
	offset uint64
	data   []byte
}

// readUpload decodes the argument of upload_canister_snapshot_data, and checks that the data fits the snapshot.
func (s *canisterSnapshot) readUpload(arg candid.Raw) (p snapshotPart, err error) {
	names := []string{
		linearMemory: "wasm_memory", stableMemory: "stable_memory", codeMemory: "wasm_module", chunksMemory: "wasm_chunk",
	}
	r := newFieldReader(arg)
	p.data = readField(r, "chunk", candid.Raw.Blob)
	p.kind = slices.Index(names, readField(r, "kind", caseOf(names...)))
	size := uint64(len(p.data))
	switch {
	case *r.err != nil:
		return p, *r.err
	case !s.uploaded():
		return p, errors.New("the snapshot was taken from the canister, and cannot be changed")
	case p.kind == chunksMemory && size > chunkBytes:
		return p, chunkError("the chunk is %d bytes long, at most %d are allowed", size, chunkBytes)
	case p.kind == chunksMemory:
		return p, nil
	case size > maxSnapshotRead:
		return p, fmt.Errorf("%d bytes, at most %d can be uploaded at once", size, maxSnapshotRead)
	}
	length := s.memories[p.kind].Size.Bytes()
	if p.kind == codeMemory {
		length = s.CodeBytes
	}
	p.offset = readField(r, "kind", func(variant candid.Raw) (uint64, error) {
		_, place, _ := variant.Case() // it succeeded in caseOf
		return oneField(place, "offset", natUpTo(math.MaxUint64))
	})
	if *r.err == nil && (p.offset > length || size > length-p.offset) {
		return p, fmt.Errorf("%d bytes at %d are outside the data of %d bytes", size, p.offset, length)
	}
	return p, *r.err
}

// write returns a version of v that has the part's data, and a version with only the pages of v that it replaced.
func (p snapshotPart) write(pages *memstore.Store, v memstore.Version) (next, replaced memstore.Version, err error) {
	edit, old := v.Pages.Edit(), replaced.Pages.Edit()
	for at, data := p.offset, p.data; len(data) > 0; {
		index := at / memstore.PageSize
		var page [memstore.PageSize]byte
		if handle, ok := v.Pages.Get(index); ok {
			copy(page[:], verifiedPage(pages, handle))
			old.Insert(index, handle)
			edit.Remove(index)
		}
		n := copy(page[at%memstore.PageSize:], data)
		at, data = at+uint64(n), data[n:]
		if page != [memstore.PageSize]byte{} {
			handle, err := pages.Add(page[:])
			if err != nil {
				return next, replaced, err
			}
			edit.Insert(index, handle)
		}
	}
	return memstore.Version{Size: v.Size, Pages: edit.Map()}, memstore.Version{Size: v.Size, Pages: old.Map()}, nil
}

// checkUploaded returns the reason why the uploaded snapshot s, whose module is p, cannot be loaded into c, or nil.
func (w *roundWork) checkUploaded(s *canisterSnapshot, p *canister.Program, c *canisterRecord) error {
	size := s.memories[linearMemory].Size.Bytes()
	switch pages := size / memstore.WasmPageSize; {
	case pages < p.MemoryMin || pages > p.MemoryMax:
		return fmt.Errorf("the snapshot's memory has %d pages of 64 KiB, its module needs %d to %d",
			pages, p.MemoryMin, p.MemoryMax)
	case s.sets(uploadHasHook) && (s.LowMemory != hookIdle) != w.lowOnMemory(c, size):
		return fmt.Errorf("the snapshot's hook status %s contradicts the canister's wasm_memory_threshold", s.LowMemory)
	}
	return nil
}
