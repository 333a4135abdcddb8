package fsm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// uploadChunk stores a chunk in a canister. The caller must be a controller or the canister itself.
func (q *request) uploadChunk() (Result, error) {
	t, r := q.target(true)
	if t == nil {
		return r, nil
	}
	data, err := blobField(q.arg, "chunk")
	if err != nil {
		return q.bad(err), nil
	}
	s := &t.record.chunks
	sum := sha256.Sum256(data)
	switch known := s.find(sum[:]) >= 0; {
	case len(data) > chunkBytes:
		return q.bad(chunkError("the chunk is %d bytes long, at most %d are allowed", len(data), chunkBytes)), nil
	case !known && len(s.list) == maxChunks:
		return q.bad(chunkError("canister %q has %d chunks, as many as it may: clear_chunk_store", t.record.Name, maxChunks)), nil
	case !known:
		if *s, err = s.with(q.machine.pages, data); err != nil {
			return Result{}, err
		}
	}
	return q.reply("(" + chunkHash(sum[:]) + ")"), nil
}

// chunkError returns the error for a well-formed request that the chunk store cannot serve.
func chunkError(format string, args ...any) error {
	return withCode(codeError, frozen.Errorf(format, args...))
}

func chunkHash(sum []byte) string { return "record { hash = " + blobText(sum) + " }" }

func (q *request) storedChunks() (Result, error) {
	t, r := q.target(true)
	if t == nil {
		return r, nil
	}
	var hashes []string
	for _, c := range t.record.chunks.list {
		hashes = append(hashes, chunkHash(c.Hash[:]))
	}
	return q.reply("(vec { " + strings.Join(hashes, "; ") + " })"), nil
}

func (q *request) clearChunkStore() (Result, error) {
	t, r := q.target(true)
	if t == nil {
		return r, nil
	}
	q.clearChunks(&t.record)
	return q.reply("()"), nil
}

// clearChunks releases a canister's chunks.
func (w *roundWork) clearChunks(c *canisterRecord) {
	if len(c.chunks.list) > 0 {
		w.machine.retire(nil, w.next.Round, (&memorySet{chunksMemory: c.chunks.pages}).without(c.snapshotMemories()))
		c.chunks = chunkStore{}
	}
}

// installChunkedCode assembles a module from a canister's chunks, and installs it.
func (q *request) installChunkedCode() (Result, error) {
	c, target, err := q.chunked()
	if err != nil {
		return q.bad(err), nil
	}
	t, r := q.targetAt(target, false)
	if t == nil {
		return r, nil
	}
	store := t
	if principal, given, err := storeCanister(q.arg); err != nil {
		return q.bad(err), nil
	} else if given {
		if store, r = q.targetAt(principal, true); store == nil {
			return r, nil
		}
	}
	module, refusal, err := assemble(q.arg, &store.record.chunks, q.machine.pages, q.next.Limits.ModuleBytes)
	if err != nil || refusal != nil {
		if refusal != nil {
			r = q.bad(refusal)
		}
		return r, err
	}
	c.module = module
	return q.carryOut(t, c)
}

// chunked decodes the argument of install_chunked_code, except for the module, and returns the command and the target
// canister.
func (q *request) chunked() (c command, target []byte, err error) {
	if err = c.readMode(q.arg); err != nil {
		return c, nil, err
	}
	if c.arg, err = blobField(q.arg, "arg"); err != nil {
		return c, nil, err
	}
	target, err = principalField(q.arg, "target_canister")
	return c, target, err
}

// storeCanister returns the optional argument store_canister: the canister that holds the chunks, if it is not the
// target.
func storeCanister(arg candid.Raw) (principal []byte, given bool, err error) {
	value, given, err := optField(arg, "store_canister")
	if err == nil && given {
		if principal, err = value.Principal(); err != nil {
			err = fmt.Errorf("store_canister: %w", err)
		}
	}
	return principal, given, err
}

// assemble concatenates the chunks that the argument of install_chunked_code lists, and checks the resulting module's
// size and hash. refusal explains an invalid argument; err is a host failure.
func assemble(arg candid.Raw, from *chunkStore, pages *memstore.Store, limit uint64) (module []byte, refusal, err error) {
	field, refusal := arg.Field("chunk_hashes_list")
	var list []candid.Raw
	if refusal == nil {
		list, refusal = field.Vec(maxChunks)
	}
	if refusal != nil {
		return nil, fmt.Errorf("chunk_hashes_list: %w", refusal), nil
	}
	want, refusal := blobField(arg, "wasm_module_hash")
	if refusal != nil {
		return nil, refusal, nil
	}
	var slots []int
	size := uint64(0)
	for _, entry := range list {
		hash, refusal := blobField(entry, "hash")
		if refusal != nil {
			return nil, fmt.Errorf("chunk_hashes_list: %w", refusal), nil
		}
		slot := from.find(hash)
		if slot < 0 {
			return nil, chunkError("there is no chunk with hash %x: upload_chunk", hash), nil
		}
		slots, size = append(slots, slot), size+from.list[slot].Bytes
	}
	if size > limit {
		return nil, chunkError("the module is %d bytes long, the cluster allows %d", size, limit), nil
	}
	for _, slot := range slots {
		data, err := from.read(pages, slot)
		if err != nil {
			return nil, nil, err
		}
		module = append(module, data...)
	}
	if sum := sha256.Sum256(module); !bytes.Equal(sum[:], want) {
		return nil, chunkError("wasm_module_hash: the chunks make a module with hash %x", sum), nil
	}
	return module, nil, nil
}

// Chunked returns the code that msg will install if it is a client's call of install_chunked_code, so that it can be
// compiled in advance. It assembles the module from the uploaded chunks in the newest state. It returns false for other
// messages, or if the module cannot be assembled.
func (m *Machine) Chunked(msg *Message) (code Code, needed bool) {
	if msg.Kind != KindUpdate || msg.Canister != ManagementCanister || msg.Method != "install_chunked_code" {
		return Code{}, false
	}
	args, err := candid.Args(msg.Arg)
	if err != nil || len(args) == 0 {
		return Code{}, false
	}
	target, err := principalField(args[0], "target_canister")
	store, given, otherErr := storeCanister(args[0])
	if errors.Join(err, otherErr) != nil {
		return Code{}, false
	}
	if !given {
		store = target
	}
	p, err := m.acquire()
	if err != nil {
		return Code{}, false
	}
	defer func() { _ = m.release(p) }() // the result is only a hint, so errors are ignored
	id, _ := canister.CanisterOf(store)
	record := p.state.canister(CanisterID(id))
	if record == nil {
		return Code{}, false
	}
	module, refusal, err := assemble(args[0], &record.chunks, p.world.pages, p.state.Limits.ModuleBytes)
	m.stopIfUnreadable(err)
	return Code{Canister: canister.PrincipalText(target), Module: module}, refusal == nil && err == nil
}
