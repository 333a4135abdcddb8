package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/systemapi"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// A canister snapshot refers to immutable versions of the canister's four memories (linear memory, stable memory,
// module and chunks), so taking one copies no pages. The canister and its snapshots share pages, and a page is freed
// when none of them uses it any more (memstore.Shared). Two canisters never share pages.

// maxSnapshots bounds the snapshots of a canister, as on the Internet Computer.
const maxSnapshots = 10

// The indices into a memorySet: the four memories of a canister or canister snapshot.
const (
	linearMemory = iota
	stableMemory
	codeMemory
	chunksMemory
	memoryKinds
)

type memorySet [memoryKinds]memstore.Version

// memories returns the canister's four memories, taking the linear and stable memory from s.
func (c *canisterRecord) memories(s canister.State) memorySet {
	return memorySet{linearMemory: s.Memory, stableMemory: s.Stable, codeMemory: c.Code, chunksMemory: c.chunks.pages}
}

// snapshotMemories returns the memories of the canister's snapshots, oldest first.
func (c *canisterRecord) snapshotMemories() (sets []memorySet) {
	for _, s := range c.snapshots {
		sets = append(sets, s.memories)
	}
	return sets
}

func ofKind(sets []memorySet, kind int) (versions memstore.Shared) {
	for i := range sets {
		versions = append(versions, sets[i][kind])
	}
	return versions
}

// without returns the pages that can be freed when the memories in m are dropped, while those in others stay in use.
// The result has one version for each non-empty memory of m, with just the pages that are not shared with others.
func (m *memorySet) without(others []memorySet) (own []memstore.Version) {
	for kind, v := range m {
		if v.Pages.Len() > 0 {
			own = append(own, ofKind(others, kind).Without(v))
		}
	}
	return own
}

// protectSnapshots tells the canister's Wasm instance which pages the canister's snapshots use, so that overwriting
// those pages does not free them. It must be called before every execution or upgrade.
func (c *canisterRecord) protectSnapshots() {
	sets := c.snapshotMemories()
	c.live.Keep(canister.Kept{Memory: ofKind(sets, linearMemory), Stable: ofKind(sets, stableMemory)})
}

// snapshotHead holds the fields of a canister snapshot other than its memories.
type snapshotHead struct {
	_ struct{} `cbor:",toarray"`

	Number uint64
	Time   int64
	// The following fields are copied from the canister when the snapshot is taken.
	Version       uint64
	Module        canister.ModuleHash // not a hash if the snapshot is uploaded
	CodeBytes     uint64
	Rules         Rules
	Globals       []canister.Global
	CertifiedData []byte
	Chunks        []chunk
	Timer         uint64
	LowMemory     hookStatus
}

// canisterSnapshot is a copy of a canister's module and state, taken or uploaded. It is immutable, except
// for the caches hash and deltas.
type canisterSnapshot struct {
	snapshotHead
	memories memorySet

	hash   pagetrie.Hash // cached by root, in the round that took the snapshot
	deltas deltaCache
}

// root returns the hash of the snapshot.
func (s *canisterSnapshot) root(pages pagetrie.Hasher) pagetrie.Hash {
	if s.hash == (pagetrie.Hash{}) {
		parts := []pagetrie.Hash{hashValue("lockstep/snapshot-head/1", &s.snapshotHead)}
		for _, v := range s.memories {
			parts = append(parts, v.Root(pages))
		}
		s.hash = hashList("lockstep/snapshot/1", parts)
	}
	return s.hash
}

// bytes returns the size of the snapshot's contents, shared or not.
func (s *canisterSnapshot) bytes() uint64 {
	return s.memories[linearMemory].Size.Bytes() + s.memories[stableMemory].Size.Bytes() + s.CodeBytes +
		(&chunkStore{list: s.Chunks}).bytes() + uint64(globalBytes*len(s.Globals)+len(s.CertifiedData))
}

// id returns the snapshot's ID: its number and its canister's principal.
func (s *canisterSnapshot) id(owner CanisterID) []byte {
	return append(binary.BigEndian.AppendUint64(nil, s.Number), canister.Principal(uint64(owner))...)
}

// text returns the Candid value that describes the snapshot.
func (s *canisterSnapshot) text(owner CanisterID) string {
	return fmt.Sprintf("record { id = %s; taken_at_timestamp = %d; total_size = %d }",
		blobText(s.id(owner)), uint64(s.Time), s.bytes())
}

// findSnapshot returns the position of a snapshot among the canister's.
func (c *canisterRecord) findSnapshot(id []byte) (int, error) {
	i := slices.IndexFunc(c.snapshots, func(s *canisterSnapshot) bool { return bytes.Equal(s.id(c.ID), id) })
	if i >= 0 {
		return i, nil
	}
	err := frozen.Errorf("canister %q has no snapshot %.64x", c.Name, id)
	if len(id) > 8 && bytes.Equal(id[8:], canister.Principal(uint64(c.ID))) {
		err = withCode(codeDestination, err) // any other ID is an invalid argument
	}
	return 0, err
}

// namedSnapshot returns the index in c.snapshots of the snapshot that the argument's snapshot_id names.
func (q *request) namedSnapshot(c *canisterRecord) (int, error) {
	id, err := blobField(q.arg, "snapshot_id")
	if err != nil {
		return 0, err
	}
	return c.findSnapshot(id)
}

// dropSnapshot removes c.snapshots[i], and schedules the pages that only this snapshot uses to be freed.
func (w *roundWork) dropSnapshot(c *canisterRecord, i int) {
	gone := c.snapshots[i].memories
	c.snapshots = slices.Concat(c.snapshots[:i], c.snapshots[i+1:])
	w.machine.retire(nil, w.next.Round, gone.without(append(c.snapshotMemories(), c.memories(c.live.State()))))
}

func (q *request) takeSnapshot() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	c := &t.record
	replaced, uninstall, err := q.takeOptions(c)
	switch {
	case err != nil:
		return q.bad(err), nil
	case c.empty():
		return q.bad(reworded(frozen.Errorf("canister %q has no module", c.Name), codeReject,
			"Failed to create snapshot for empty canister %s", canister.PrincipalText(canister.Principal(uint64(c.ID))))), nil
	}
	if err := c.roomForSnapshot(replaced); err != nil {
		return q.bad(err), nil
	}
	state := c.live.State()
	// Store empty data as nil. CBOR encodes nil and empty slices differently, but the canister's root treats them as
	// equal, so replicas may hold either.
	certified := append([]byte(nil), state.CertifiedData...)
	s := &canisterSnapshot{memories: c.memories(state),
		Number: c.profile.NextSnapshot, Time: q.next.Time, Version: c.Version, Module: c.Module, CodeBytes: c.CodeBytes,
		Rules: c.Rules, Globals: state.Globals, CertifiedData: certified, Chunks: c.chunks.list,
		Timer: c.Timer, LowMemory: c.LowMemory}
	c.snapshots = append(slices.Clip(c.snapshots), s)
	if uninstall {
		inner := *q
		inner.method = "uninstall_code"
		if r, err := inner.uninstallCode(); err != nil || r.Status != StatusReplied {
			c.snapshots = c.snapshots[:len(c.snapshots)-1]
			return r, err
		}
	}
	c.changeProfile(func(p *profile) { p.NextSnapshot++ })
	if replaced >= 0 {
		q.dropSnapshot(c, replaced)
	}
	return q.reply("(" + s.text(c.ID) + ")"), nil
}

// takeOptions decodes the optional arguments of take_canister_snapshot. replaced is the index in c.snapshots of the
// snapshot that the new one replaces, or -1 for none. uninstall is the value of uninstall_code.
func (q *request) takeOptions(c *canisterRecord) (replaced int, uninstall bool, err error) {
	value, given, err := optField(q.arg, "uninstall_code")
	if err == nil && given {
		uninstall, err = value.Bool()
	}
	if err != nil {
		return 0, false, fmt.Errorf("uninstall_code: %w", err)
	}
	replaced, err = q.replacedSnapshot(c)
	return replaced, uninstall, err
}

// replacedSnapshot returns the index in c.snapshots of the argument's replace_snapshot, or -1 if it has none.
func (q *request) replacedSnapshot(c *canisterRecord) (int, error) {
	value, given, err := optField(q.arg, "replace_snapshot")
	if err != nil || !given {
		return -1, err
	}
	id, err := value.Blob()
	if err != nil {
		return 0, fmt.Errorf("replace_snapshot: %w", err)
	}
	return c.findSnapshot(id)
}

// roomForSnapshot returns an error if c may not get a new snapshot that replaces the one at the given index, or -1.
func (c *canisterRecord) roomForSnapshot(replaced int) error {
	if replaced < 0 && len(c.snapshots) >= maxSnapshots {
		return frozen.Errorf("canister %q has %d snapshots, as many as it may: delete or replace one", c.Name, maxSnapshots)
	}
	return nil
}

func (q *request) deleteSnapshot() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	i, err := q.namedSnapshot(&t.record)
	if err != nil {
		return q.bad(err), nil
	}
	q.dropSnapshot(&t.record, i)
	return q.reply("()"), nil
}

// loadSnapshot implements load_canister_snapshot: it replaces the target canister's module and state with those of a
// snapshot. The snapshot may belong to any canister that the caller controls.
func (q *request) loadSnapshot() (Result, error) {
	t, r := q.target(false)
	if t == nil {
		return r, nil
	}
	id, err := blobField(q.arg, "snapshot_id")
	switch {
	case err != nil:
	case len(id) <= 8:
		err = errors.New("snapshot_id: it is too short")
	case len(id) > 8+MaxCallerBytes: // the bytes after the first 8 are a principal, which a reject would quote
		err = errors.New("snapshot_id: it is too long")
	}
	if err != nil {
		return q.bad(err), nil
	}
	source, r := q.targetAt(id[8:], false)
	if source == nil {
		if q.rules >= managementCodeRules && r.RejectCode == codeError {
			r = rejected(codeReject, "Only a controller of the canister that snapshot %x belongs to can load it", id)
		}
		return r, nil
	}
	i, err := source.record.findSnapshot(id)
	if err != nil {
		return q.bad(err), nil
	}
	s, from := source.record.snapshots[i], "null"
	if r, err = q.enterSnapshot(&t.record, s, source != t); err != nil || r.Status != StatusReplied {
		return r, err
	}
	if source != t {
		from = "opt " + principalText(id[8:])
	}
	q.noteChange(&t.record, q.from, q.senderVersion(), fmt.Sprintf("load_snapshot = record { from_canister_id = %s; "+
		"snapshot_id = %s; canister_version = %d; taken_at_timestamp = %d; source = variant { %s } }",
		from, blobText(id), s.Version, uint64(s.Time), s.source()))
	return q.reply("()"), nil
}

// enterSnapshot replaces the module and state of canister c with those of snapshot s. foreign is set if s belongs to
// another canister; its pages are then copied, since canisters never share pages. As in the Internet Computer's
// specification, the global timer is left unchanged, unless it was uploaded with the snapshot.
func (w *roundWork) enterSnapshot(c *canisterRecord, s *canisterSnapshot, foreign bool) (Result, error) {
	if n := len(c.Calls); n > 0 && w.next.Rules < loadWithCallsRules {
		return w.refusal("canister %q waits for %d responses, whose callbacks belong to its current state: "+
			"stop it first", c.Name, n), nil
	}
	m, memories := w.machine, s.memories
	if memories[linearMemory].Size.Bytes() > c.Limits.MemoryBytes ||
		memories[stableMemory].Size.Bytes() > c.Limits.StableBytes {
		return w.refusal("the snapshot has more memory or stable memory than the limits of canister %q allow",
			c.Name), nil
	}
	limits := w.next.memory.limitsForNewCode(c)
	fits := memories[linearMemory].Size.Bytes() <= limits.MemoryBytes
	if !fits {
		limits = c.Limits // the canister stays over its limit
	}
	config := m.canisterConfig(limits, s.Rules)
	code := loadPages(m.pages, memories[codeMemory], s.CodeBytes)
	module, refusal, err := m.compile(code, w.next.limitsFor(KindLimits), config)
	if err != nil || refusal != "" {
		return w.refusal("%s", refusal), err
	}
	globals := s.Globals
	if s.uploaded() {
		var match bool
		if globals, match, err = s.uploadedGlobals(module.Program); err != nil {
			return Result{}, fmt.Errorf("round %d: load snapshot into canister %s: %w", w.next.Round, c.Name, err)
		} else if !match {
			return rejected(codeReject, "load_canister_snapshot: the snapshot's %d globals do not match "+
				"the exported and mutable globals of its module", len(s.Globals)), nil
		}
		if err := w.checkUploaded(s, module.Program, c); err != nil {
			return rejected(codeReject, "load_canister_snapshot: %v", err), nil
		}
	}
	for kind := 0; foreign && kind < memoryKinds; kind++ {
		if memories[kind], err = m.pages.Copy(memories[kind]); err != nil {
			return Result{}, fmt.Errorf("round %d: copy snapshot for canister %s: %w", w.next.Round, c.Name, err)
		}
	}
	state := canister.State{Memory: memories[linearMemory], Stable: memories[stableMemory], Globals: globals,
		CertifiedData: s.CertifiedData}
	live, err := canister.Restore(config, module, state)
	if trap, ok := errors.AsType[systemapi.Trap](err); ok && s.uploaded() { // the module has never been instantiated
		if foreign {
			m.retire(nil, w.next.Round, memories.without(nil))
		}
		return w.refusal("module refused: %s", trap), nil
	}
	if err != nil {
		return Result{}, fmt.Errorf("round %d: load snapshot into canister %s: %w", w.next.Round, c.Name, err)
	}
	m.own(live)
	w.retire(c, true)
	w.clearChunks(c)
	c.live, c.State, c.Rules = live, state, s.Rules
	c.Module, c.Code, c.CodeBytes = module.Program.Hash, memories[codeMemory], s.CodeBytes
	c.chunks = chunkStore{s.Chunks, memories[chunksMemory]}
	if s.sets(uploadHasTimer) {
		c.Timer = s.Timer
	}
	if s.sets(uploadHasHook) {
		c.LowMemory = s.LowMemory
	}
	c.Version++
	if fits {
		w.next.memory.enforce(c)
	}
	w.noteMemory(c)
	return done, nil
}
