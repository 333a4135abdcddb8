package fsm

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/memstore"
)

// maxSnapshotRead bounds one read or upload of a snapshot's data, in bytes, as on the Internet Computer.
const maxSnapshotRead = 2_000_000

// readable returns the canister that the argument's canister_id names, if its snapshot_visibility setting lets the
// caller read its snapshots. Otherwise it returns nil and the reject to send.
func (q *request) readable() (*canisterRecord, Result) {
	t, r := q.anyTarget()
	if t == nil {
		return nil, r
	}
	if c := &t.record; !c.shows(&c.settings().Snapshots, q.from.Caller) {
		return nil, q.forbidden(c)
	}
	return &t.record, Result{}
}

// readableSnapshot returns the canister snapshot that the argument names, if the caller may read that canister's
// snapshots. Otherwise it returns nil and the reject to send.
func (q *request) readableSnapshot() (*canisterSnapshot, Result) {
	c, r := q.readable()
	if c == nil {
		return nil, r
	}
	i, err := q.namedSnapshot(c)
	if err != nil {
		return nil, q.bad(err)
	}
	return c.snapshots[i], Result{}
}

func (q *request) listSnapshots() (Result, error) {
	c, r := q.readable()
	if c == nil {
		return r, nil
	}
	return q.reply("(" + vecText(c.snapshots, func(s *canisterSnapshot) string { return s.text(c.ID) }) + ")"), nil
}

// floatsAsBits is the management canister's interface with float32 and float64 replaced by nat32 and nat64. It is used
// to encode float globals from their bits: the binary encoding is the same, whereas Candid text cannot express every
// NaN.
var floatsAsBits = mustParseInterface(
	strings.NewReplacer("float32", "nat32", "float64", "nat64").Replace(ManagementInterface))

func (q *request) readSnapshotMetadata() (Result, error) {
	s, r := q.readableSnapshot()
	if s == nil {
		return r, nil
	}
	globals, err := q.listedGlobals(s)
	if err != nil {
		return Result{}, err
	}
	timer := "inactive"
	if s.Timer != 0 {
		timer = fmt.Sprint("active = ", s.Timer)
	}
	optional := func(flag byte, value string) string {
		if s.uploaded() && !s.sets(flag) {
			return "null"
		}
		return "opt variant { " + value + " }"
	}
	types := floatsAsBits.Methods[q.method].Results
	data, err := candid.Encode(fmt.Sprintf(`(record { source = variant { %s }; taken_at_timestamp = %d;
  wasm_module_size = %d; globals = %s; wasm_memory_size = %d; stable_memory_size = %d; wasm_chunk_store = %s;
  canister_version = %d; certified_data = %s; global_timer = %s;
  on_low_wasm_memory_hook_status = %s })`,
		s.source(), uint64(s.Time), s.CodeBytes, vecText(globals, globalText), s.memories[linearMemory].Size.Bytes(),
		s.memories[stableMemory].Size.Bytes(), vecText(s.Chunks, func(c chunk) string { return chunkHash(c.Hash[:]) }),
		s.Version, blobText(s.CertifiedData), optional(uploadHasTimer, timer), optional(uploadHasHook, s.LowMemory.String())),
		types)
	if err != nil {
		return Result{}, err
	}
	header := candid.Header(management.Methods[q.method].Results)
	return Result{Status: StatusReplied, Reply: append(header, data[len(candid.Header(types)):]...)}, nil
}

// globalText returns a global as a Candid variant, a float as its bits.
func globalText(g canister.Global) string {
	var value any
	switch program.ValType(g.Type) {
	case program.I32:
		value = int32(g.Lo)
	case program.I64:
		value = int64(g.Lo)
	case program.F32:
		value = uint32(g.Lo)
	default:
		value = Cycles{Hi: g.Hi, Lo: g.Lo}
	}
	return fmt.Sprintf("variant { %s = %v }", program.ValType(g.Type), value)
}

func (q *request) readSnapshotData() (Result, error) {
	s, r := q.readableSnapshot()
	if s == nil {
		return r, nil
	}
	field, err := q.arg.Field("kind")
	var span byteSpan
	if err == nil {
		span, err = s.locate(field)
	}
	if err != nil {
		return q.bad(fmt.Errorf("kind: %w", err)), nil
	}
	return q.reply("(record { chunk = " + blobText(span.read(q.machine.pages)) + " })"), nil
}

// byteSpan is a range of bytes within a memory.
type byteSpan struct {
	memory       memstore.Version
	offset, size uint64
}

// locate returns the memory and byte range of the snapshot that kind selects. kind is the variant in the argument of
// read_canister_snapshot_data.
func (s *canisterSnapshot) locate(kind candid.Raw) (span byteSpan, err error) {
	id, value, err := kind.Case()
	if err != nil {
		return span, err
	}
	switch id {
	case candid.Hash("wasm_module"):
		return spanIn(s.memories[codeMemory], s.CodeBytes, value)
	case candid.Hash("wasm_memory"):
		return spanIn(s.memories[linearMemory], s.memories[linearMemory].Size.Bytes(), value)
	case candid.Hash("stable_memory"):
		return spanIn(s.memories[stableMemory], s.memories[stableMemory].Size.Bytes(), value)
	case candid.Hash("wasm_chunk"):
		hash, err := blobField(value, "hash")
		if err != nil {
			return span, err
		}
		slot := (&chunkStore{list: s.Chunks}).find(hash)
		if slot < 0 {
			return span, fmt.Errorf("the snapshot has no chunk with hash %.64x", hash)
		}
		return byteSpan{s.memories[chunksMemory], uint64(slot) * chunkBytes, s.Chunks[slot].Bytes}, nil
	}
	return span, errors.New("must be wasm_module, wasm_memory, stable_memory or wasm_chunk")
}

// spanIn decodes a byte range of memory from the fields offset and size of the Candid record r. It returns an error if
// the range exceeds maxSnapshotRead, or does not lie within the first length bytes.
func spanIn(memory memstore.Version, length uint64, r candid.Raw) (byteSpan, error) {
	offset, hasOffset, err := optNumber(r, "offset")
	size, hasSize, sizeErr := optNumber(r, "size")
	switch {
	case err != nil || sizeErr != nil || !hasOffset || !hasSize:
		return byteSpan{}, errors.New("want a record with offset and size")
	case size > maxSnapshotRead:
		return byteSpan{}, fmt.Errorf("%d bytes, at most %d can be read at once", size, maxSnapshotRead)
	case offset > length || size > length-offset:
		return byteSpan{}, fmt.Errorf("%d bytes at %d are outside the data of %d bytes", size, offset, length)
	}
	return byteSpan{memory, offset, size}, nil
}

func (s byteSpan) read(pages *memstore.Store) []byte {
	data := make([]byte, s.size)
	for done := uint64(0); done < s.size; {
		at := s.offset + done
		if handle, ok := s.memory.Pages.Get(at / memstore.PageSize); ok {
			copy(data[done:], verifiedPage(pages, handle)[at%memstore.PageSize:])
		}
		done += memstore.PageSize - at%memstore.PageSize
	}
	return data
}
