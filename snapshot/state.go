package snapshot

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// State is the input to Sink.WriteState. It is read concurrently with rounds and must not change.
type State struct {
	Round    uint64
	Root     pagetrie.Hash // the root of the whole replicated state
	Table    []byte        // the encoded state, except for the memories
	Memories []Memory      // any order, names unique
	// Optional marks a checkpoint that is not due. It does not count against Config.Keep, and stays only until the next
	// one, or while the store has too few regular ones.
	Optional bool
}

// Memory is one memory of a State.
type Memory struct {
	Name string
	Size uint64        // in pages
	Root pagetrie.Hash // the memory's root; see Hashing.Memory
	// Pages yields every page that is not zero, ascending. It may be ranged over more than once.
	Pages iter.Seq2[uint64, Page]
	// SinceRoot and Changes are an optional shortcut. Changes, if not nil, yields the pages dirtied since the memory's
	// root was SinceRoot, in ascending order. A page that became zero has no Bytes. If the memory has that root in the
	// previous checkpoint, the writer uses Changes instead of scanning Pages; otherwise it ignores both fields. Changes
	// may be iterated more than once and may include unchanged pages.
	SinceRoot pagetrie.Hash
	Changes   iter.Seq2[uint64, Page]
}

// Page is one page of a Memory. Bytes has PageSize bytes, not all zero. WriteState does not copy, modify or retain
// them, and they must not change until it returns.
type Page struct {
	Hash  pagetrie.Hash
	Bytes []byte
}

// writeState writes the checkpoint but does not sync its directory.
func (k *Sink) writeState(st State) error {
	k.store.writing.Lock()
	defer k.store.writing.Unlock()
	before := k.store.base()
	defer k.store.unpin(before)

	k.optional = st.Optional
	m := k.raft
	m.Round, m.Root = st.Round, st.Root
	m.TableBytes, m.TableDigest = uint64(len(st.Table)), tableDigest(st.Table)
	// A checkpoint of the same log entry with another root would mean divergence.
	if err := k.store.agrees(&m); err != nil {
		return err
	}

	if err := k.writeFile(tableName, st.Table); err != nil {
		return err
	}
	for _, mem := range st.Memories {
		if err := k.store.halted(); err != nil {
			return err
		}
		layers, err := k.writeMemory(mem, before)
		if err != nil {
			return fmt.Errorf("memory %q: %w", mem.Name, err)
		}
		m.Memories = append(m.Memories, MemoryEntry{Name: mem.Name, Size: mem.Size, Root: mem.Root, Layers: layers})
	}

	slices.SortFunc(m.Memories, func(a, b MemoryEntry) int { return strings.Compare(a.Name, b.Name) })
	return k.writeManifest(&m)
}

// keepFile takes ownership of f, a completely written file in the sink's folder, and renames it from its temporary name
// to its final one. The file is durable only after writeManifest.
func (k *Sink) keepFile(f File, from, to string) error {
	if from != to {
		if err := k.store.fs.Rename(join(k.temp, from), join(k.temp, to)); err != nil {
			return errors.Join(fmt.Errorf("name checkpoint file: %w", err), f.Close())
		}
	}
	return k.unsynced.add(f, k.store.config.BatchFiles)
}

// writeManifest completes the checkpoint's folder: it writes the tree file for the new layers, syncs all page files,
// and writes the manifest. The contents of all files are then durable.
func (k *Sink) writeManifest(m *Manifest) error {
	if err := m.validate(); err != nil {
		return err
	}

	if err := k.writeTrees(m); err != nil {
		return err
	}
	if err := k.unsynced.sync(); err != nil {
		return err
	}

	b := m.encode()
	if len(b) > MaxManifestBytes {
		return fmt.Errorf("the manifest has %d bytes, at most %d are allowed", len(b), MaxManifestBytes)
	}
	return k.writeFile(manifestName, b)
}

// writeFile writes a small file in one piece and makes its contents durable.
func (k *Sink) writeFile(name string, b []byte) error {
	f, err := k.store.fs.Create(join(k.temp, name))
	if err != nil {
		return fmt.Errorf("create checkpoint file: %w", err)
	}
	if len(b) > 0 {
		_, err = f.WriteAt(b, 0)
	}
	if err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("write checkpoint file %s: %w", name, err)
	}
	return nil
}

// unfinishedName is the name of a page file until its digest is known.
const unfinishedName = "unfinished"

// writeBase writes a memory as one file. Equal memories, such as one module in many canisters, are written once.
func (k *Sink) writeBase(mem Memory) ([]FileEntry, error) {
	if e, ok := k.bases[mem.Root]; ok {
		return []FileEntry{e}, nil
	}

	// The file is created with the first page, so that a memory of zeros has none.
	var w *pageFileWriter
	for page, p := range mem.Pages {
		if page >= mem.Size {
			return nil, abort(w, fmt.Errorf("page %d lies beyond its size of %d pages", page, mem.Size))
		}
		if w == nil {
			var err error
			if w, err = k.newPageFile(); err != nil {
				return nil, err
			}
		}
		if err := w.add(page, p); err != nil {
			return nil, abort(w, err)
		}
	}
	if w == nil {
		return nil, nil // the memory is all zero
	}

	e, err := w.finish(k.raft.Index)
	if err != nil {
		return nil, err
	}
	k.bases[mem.Root] = e
	return []FileEntry{e}, nil
}

func abort(w *pageFileWriter, err error) error {
	if w != nil {
		w.abort()
	}
	return err
}
