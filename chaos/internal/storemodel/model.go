package storemodel

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// contents holds the pages that a state can have. A pagetrie.Value is an index into it, so it need not be hashed again.
type contents []snapshot.Page

func newContents(random *rand.Rand) contents {
	c := make(contents, 64)
	for i := range c {
		page := bytes.Repeat([]byte{byte(i)}, snapshot.PageSize)
		page[random.IntN(len(page))] = 0xff
		c[i] = snapshot.Page{Hash: fsm.Hashing().Page(page), Bytes: page}
	}
	return c
}

// HashValue implements pagetrie.Hasher.
func (c contents) HashValue(v pagetrie.Value) pagetrie.Hash { return c[v].Hash }

// state is an immutable state of the model.
type state struct {
	contents contents
	round    uint64
	memories map[string]pagetrie.Map
}

// memoryPages is the size of every memory.
const memoryPages = 1 << 16

// areas are the first pages of the few ranges, of areaPages each, in which pages change. The later ones cross the
// borders of a checkpoint's tree records.
var areas = []uint64{0, 0, 1<<10 - areaPages/2, 1<<15 - areaPages/2}

const areaPages = 32

var memoryNames = []string{"canister-1", "canister-2", "stable-1"}

// next returns the state after one more round.
func (s *state) next(random *rand.Rand) *state {
	next := &state{contents: s.contents, round: s.round + 1, memories: map[string]pagetrie.Map{}}
	for _, name := range memoryNames {
		pages, existed := s.memories[name]
		switch choice := random.IntN(40); {
		case choice == 0: // deleted
		case choice == 1:
			next.memories[name] = pagetrie.Map{}
		case choice == 2: // equal memories share their files
			next.memories[name] = next.memories[memoryNames[0]]
		case !existed || pages.Len() == 0 || choice == 3:
			next.memories[name] = s.change(random, pages, 20)
		default:
			next.memories[name] = s.change(random, pages, random.IntN(4))
		}
	}
	return next
}

// change writes or clears the given number of short runs of pages.
func (s *state) change(random *rand.Rand, pages pagetrie.Map, runs int) pagetrie.Map {
	for range runs {
		first := areas[random.IntN(len(areas))] + random.Uint64N(areaPages)
		clears := random.IntN(3) == 0
		for i := range 1 + random.Uint64N(5) {
			if clears {
				pages = pages.Remove(first + i)
			} else {
				pages = pages.Insert(first+i, pagetrie.Value(1+random.IntN(len(s.contents)-1)))
			}
		}
	}
	return pages
}

func (s *state) table() []byte { return fmt.Appendf(nil, "the table of round %d", s.round) }

func (s *state) root() pagetrie.Hash { return sha256.Sum256(s.table()) }

// input returns the state as a store takes it, with the changes since an earlier state.
func (s *state) input(earlier *state) snapshot.State {
	in := snapshot.State{Round: s.round, Root: s.root(), Table: s.table()}
	for _, name := range slices.Sorted(maps.Keys(s.memories)) {
		pages := s.memories[name]
		m := snapshot.Memory{Name: name, Size: memoryPages, Root: pages.Root(s.contents),
			Pages: s.changes(pagetrie.Map{}, pages)}
		if old, ok := earlier.memories[name]; ok {
			m.SinceRoot, m.Changes = old.Root(s.contents), s.changes(old, pages)
		}
		in.Memories = append(in.Memories, m)
	}
	return in
}

func (s *state) changes(old, pages pagetrie.Map) func(func(uint64, snapshot.Page) bool) {
	return func(yield func(uint64, snapshot.Page) bool) {
		for c := range pagetrie.Diff(old, pages) {
			var page snapshot.Page
			if c.HasNew {
				page = s.contents[c.New]
			}
			if !yield(c.Key, page) {
				return
			}
		}
	}
}

// compare returns the first difference between the state and a checkpoint.
func (s *state) compare(c *snapshot.Checkpoint) error {
	if c.Round != s.round || c.Root != s.root() || !bytes.Equal(c.Table, s.table()) {
		return errors.New("its round, root or table is not the one that was written")
	}
	if len(c.Memories) != len(s.memories) {
		return fmt.Errorf("it has %d memories, want %d", len(c.Memories), len(s.memories))
	}
	for _, m := range c.Memories {
		want, ok := s.memories[m.Name]
		if !ok || m.Size != memoryPages || m.Root != want.Root(s.contents) {
			return fmt.Errorf("memory %q has another name, size or root than was written", m.Name)
		}
		if err := s.comparePages(m, want); err != nil {
			return fmt.Errorf("memory %q: %w", m.Name, err)
		}
	}
	return nil
}

// layerShift is the position of the layer's number in the handles that comparePages assigns.
const layerShift = 32

// comparePages reads a memory as a restore does: through its stored map.
func (s *state) comparePages(m *snapshot.MemoryFile, want pagetrie.Map) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	var first []pagetrie.Value
	for layer := range m.Layers {
		first = append(first, pagetrie.Value(layer+1)<<layerShift)
	}
	got, err := m.Stored(first)
	if err != nil {
		return err
	}
	if got.Len() != want.Len() {
		return fmt.Errorf("it has %d pages, want %d", got.Len(), want.Len())
	}

	buf := make([]byte, snapshot.PageSize)
	for page, v := range want.All() {
		handle, stored := got.Get(page)
		at, found := m.Find(page)
		if !stored || !found || handle != first[at.Layer]+pagetrie.Value(at.Position) {
			return fmt.Errorf("page %d is missing, or its tree and its ranges disagree", page)
		}
		if err := m.ReadPage(at, buf); err != nil {
			return err
		}
		if m.Hash(at) != s.contents[v].Hash || !bytes.Equal(buf, s.contents[v].Bytes) {
			return fmt.Errorf("page %d has other bytes or another hash than was written", page)
		}
	}
	return nil
}
