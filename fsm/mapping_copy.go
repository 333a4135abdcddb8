package fsm

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// worldCopy is a world that follows the states of another, until it takes that one's place.
type worldCopy struct {
	*sharedWorld
	from *sharedWorld
	// saved has the memories of the last checkpoint with the handles of from. Those in mapped have the same contents.
	saved     map[string]namedMemory
	canisters map[CanisterID]recordCopy
	switched  bool // the machine owns the world
}

// recordCopy is a canister in both worlds. The pages of original may have been freed.
type recordCopy struct{ original, copy *canisterRecord }

// isWithin reports whether update would create no instance, and copy at most the given number of pages.
func (w *worldCopy) isWithin(pages memstore.PageCount, s *State) bool {
	var missing memstore.PageCount
	for _, c := range s.canisters {
		last, known := w.canisters[c.ID]
		if !known {
			return false
		}
		before := last.original.memories(last.original.State)
		for kind, v := range c.memories(c.State) {
			missing += newPages(before[kind], v)
		}
	}
	return missing <= pages
}

// update makes w.state a copy of p's state. After an error, w can only be closed.
func (w *worldCopy) update(ctx context.Context, p *published) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	if p.world != w.from { // a leader's checkpoint has replaced the state
		return errOvertaken
	}

	w.state = p.state
	w.state.canisters = make([]*canisterRecord, len(p.state.canisters))
	for i, c := range p.state.canisters {
		switch last, known := w.canisters[c.ID]; {
		case !known:
			err = w.addCanister(ctx, c)
		case last.original != c:
			err = w.advanceCanister(ctx, last, c)
		}
		if err != nil {
			return fmt.Errorf("canister %s: %w", c.Name, err)
		}
		w.state.canisters[i] = w.canisters[c.ID].copy
	}

	if len(w.canisters) != len(p.state.canisters) { // one has been deleted
		return errOvertaken
	}
	return nil
}

// addCanister copies a canister for the first time, on top of its mapped memories.
func (w *worldCopy) addCanister(ctx context.Context, c *canisterRecord) error {
	var saved, mapped memorySet
	for kind, prefix := range kindNamesOfMemory {
		if m, isMapped := w.mapped[fmt.Sprintf("%s-%d", prefix, c.ID)]; isMapped {
			saved[kind], mapped[kind] = w.saved[m.name].version, m.version
		}
	}
	own, err := w.copyMemories(ctx, memoryChange{from: saved, to: c.memories(c.State)}, mapped)
	if err != nil {
		return err
	}
	record := c.withMemories(own)

	// As after a restore, each snapshot shares its unchanged pages with the next newer one, or with the canister.
	record.snapshots = slices.Clone(c.snapshots)
	newer, newerCopy := c.memories(c.State), own
	for i, s := range slices.Backward(c.snapshots) {
		if newerCopy, err = w.copyMemories(ctx, memoryChange{from: newer, to: s.memories}, newerCopy); err != nil {
			return err
		}
		record.snapshots[i] = &canisterSnapshot{snapshotHead: s.snapshotHead, memories: newerCopy, hash: s.hash}
		newer = s.memories
	}

	if record.live, err = c.live.CopyTo(w.pages, record.State); err != nil {
		return err
	}
	w.live[record.live] = struct{}{}
	w.replace(mapped, recordCopy{original: c, copy: record})
	return nil
}

// advanceCanister brings the copy of a canister from last to c. It follows only executions.
func (w *worldCopy) advanceCanister(ctx context.Context, last recordCopy, c *canisterRecord) error {
	if c.live != last.original.live || !slices.Equal(c.snapshots, last.original.snapshots) {
		return errOvertaken
	}

	copied := last.copy.memories(last.copy.State)
	executions := memoryChange{from: last.original.memories(last.original.State), to: c.memories(c.State)}
	own, err := w.copyMemories(ctx, executions, copied)
	if err != nil {
		return err
	}

	record := c.withMemories(own)
	record.snapshots, record.live = last.copy.snapshots, last.copy.live
	if err := record.live.Reset(record.State); err != nil {
		return err
	}
	w.replace(copied, recordCopy{original: c, copy: record})
	return nil
}

// replace records the newest copy of a canister, and frees the pages that only its previous memories had.
func (w *worldCopy) replace(previous memorySet, c recordCopy) {
	w.canisters[c.copy.ID] = c
	snapshots := c.copy.snapshotMemories()
	for kind, v := range c.copy.memories(c.copy.State) {
		w.pages.SupersedeShared(previous[kind], v, ofKind(snapshots, kind))
	}
}

// withMemories returns a copy of the record whose own memories are those of set.
func (c *canisterRecord) withMemories(set memorySet) *canisterRecord {
	record := *c
	record.State.Memory, record.State.Stable = set[linearMemory], set[stableMemory]
	record.Code, record.chunks.pages = set[codeMemory], set[chunksMemory]
	return &record
}

// memoryChange is a pair of versions of a canister's memories in the original world. Only the pages of to must be live.
type memoryChange struct{ from, to memorySet }

// copyMemories returns c.to with the handles of w. onto must have the contents of c.from, and keeps its pages.
func (w *worldCopy) copyMemories(ctx context.Context, c memoryChange, onto memorySet) (memorySet, error) {
	for kind, v := range c.to {
		edit := onto[kind].Pages.Edit()
		for page := range pagetrie.Diff(c.from[kind].Pages, v.Pages) {
			if !page.HasNew {
				edit.Remove(page.Key)
				continue
			}
			handle, err := w.pages.Add(verifiedPage(w.from.pages, page.New))
			if err = errors.Join(err, ctx.Err()); err != nil {
				return onto, err
			}
			edit.Insert(page.Key, handle)
		}
		onto[kind].Size, onto[kind].Pages = v.Size, edit.Map()

		// The records keep their cached hashes, so no later root would show a wrong copy.
		if got, want := onto[kind].Root(w.pages), v.Root(w.from.pages); got != want {
			return onto, fmt.Errorf("the copy of a memory has root %s, not %s", got, want)
		}
	}
	return onto, nil
}
