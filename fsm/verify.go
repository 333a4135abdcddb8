package fsm

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// restoredFile is a page file of a restored checkpoint, from which the page store maps pages.
type restoredFile struct {
	memory *snapshot.MemoryFile
	layer  *snapshot.PageFile
	first  pagetrie.Value // handle of the file's first page; 0 if it stores none
}

// verification controls the goroutine that verifies the files of a restored checkpoint concurrently with rounds.
// Until it has verified a page file, memstore verifies that file's pages when they are first used.
type verification struct {
	ctx    context.Context // ends when the world is closed
	cancel context.CancelFunc
}

func newVerification() *verification {
	ctx, cancel := context.WithCancel(context.Background())
	return &verification{ctx, cancel}
}

func (v *verification) ended() bool { return v.ctx.Err() != nil }

// verifyRestored starts background verification of w if it was restored from a checkpoint and Config.ProveRestored is
// set. The goroutine ends soon after the world is closed.
func (m *Machine) verifyRestored(w *world) {
	if !m.cfg.ProveRestored || w.checkpoint == nil {
		return
	}

	w.checkpoint.Hold()
	go func() {
		err := w.verifyFiles()
		_ = w.checkpoint.Close() // its files were only read, so the error does not matter
		if err == nil {
			err = m.scrubPeriodically(w.verification.ctx, w.pages)
		}
		if err != nil && !w.verification.ended() {
			_ = m.stop(fmt.Errorf("verify restored state: %w", err))
		}
	}()
}

// verifyFiles verifies every byte of the restored checkpoint's tree and page files, unless the world is closed first.
func (w *world) verifyFiles() error {
	if err := w.checkpoint.ProveTrees(); err != nil {
		return err
	}
	for _, f := range w.files {
		if err := f.memory.Prove(f.layer, Hashing(), w.verification.ended); err != nil || w.verification.ended() {
			return err
		}
		if f.first != 0 {
			w.pages.Proven(f.first)
		}
	}
	return nil
}

// stopIfUnreadable stops the machine if a reader of a published state has met a corrupt checkpoint file. The same file
// backs the live state, so failing only that reader is not enough.
func (m *Machine) stopIfUnreadable(err error) {
	if errors.As(err, new(*pagetrie.Unreadable)) {
		_ = m.stop(err) // it returns its argument
	}
}

// CheckCheckpoint verifies the parts of a checkpoint that Restore reads: the table, the modules and the memory roots.
// It does not verify the other pages; a restored machine does that when it uses them.
func CheckCheckpoint(c *snapshot.Checkpoint) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	if _, err := tableOf(c); err != nil {
		return err
	}
	for _, memory := range c.Memories {
		err := memory.Check(Hashing())
		if err == nil && strings.HasPrefix(memory.Name, codeName(0)[:len(codeName(0))-1]) {
			err = checkPages(memory)
		}
		if err != nil {
			return fmt.Errorf("memory %s: %w", memory.Name, err)
		}
	}
	return nil
}

// checkPages verifies the pages of a memory.
func checkPages(memory *snapshot.MemoryFile) error {
	buf := make([]byte, memstore.PageSize)
	var errs []error
	for _, ref := range memory.Pages() {
		if err := memory.ReadPage(ref, buf); err != nil {
			return err
		}
		if memstore.HashPage(buf) != memory.Hash(ref) {
			errs = append(errs, memory.DamagedPage(memory.Layers[ref.Layer], ref.Position))
			break
		}
	}
	return errors.Join(errs...)
}
