package fsm

import (
	"context"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// The pages of a restored state stay mapped from the checkpoint's files, and change if the disk changes those. The
// scrub verifies them again and again, for every kind of memory and also while no rounds are applied.
const (
	// scrubPagesPerSecond bounds the rate of a pass: 8 MiB/s.
	scrubPagesPerSecond = 8 << 20 / memstore.PageSize
	// scrubPause precedes each pass, so that a small state costs less.
	scrubPause = 10 * time.Second
)

// scrubPeriodically verifies the mapped pages until it finds an error, ctx ends or the machine stops. The folder of a
// stopped machine is evidence, in which nothing should be quarantined any more.
func (m *Machine) scrubPeriodically(ctx context.Context, pages *memstore.Store) error {
	pause := func(d time.Duration) bool { return ctxwait.Sleep(ctx, d) && m.Stopped() == nil }
	for pause(scrubPause) {
		for read, err := range pages.Scrub() {
			if err != nil {
				return err
			}
			if !pause(time.Duration(read) * time.Second / scrubPagesPerSecond) {
				return nil
			}
		}
	}
	return nil
}

// scrubMapped starts the scrub of a world whose files MapCheckpoint has verified, if Config.ProveRestored is set.
func (m *Machine) scrubMapped(w *world) {
	if !m.cfg.ProveRestored || w.checkpoint == nil {
		return
	}
	go func() {
		if err := m.scrubPeriodically(w.verification.ctx, w.pages); err != nil && !w.verification.ended() {
			_ = m.stop(fmt.Errorf("verify mapped state: %w", err))
		}
	}()
}

// scrubNow verifies all mapped pages without pauses, concurrently with rounds. A failure stops the machine.
func (m *Machine) scrubNow(ctx context.Context) error {
	// Holding the state would keep every page that the rounds replace meanwhile.
	p, err := m.acquire()
	if err != nil {
		return err
	}
	w := p.world
	if err := m.release(p); err != nil {
		return m.stop(err)
	}

	if w.checkpoint == nil {
		return nil
	}
	for _, err := range w.pages.Scrub() {
		if w.verification.ended() {
			break
		}
		if err != nil {
			return m.stop(fmt.Errorf("memory audit: %w", err))
		}
		if ctx.Err() != nil {
			return fmt.Errorf("memory audit: %w", ctx.Err())
		}
	}

	// The world was closed meanwhile. Its successor may map the same files.
	if w.verification.ended() {
		return m.scrubNow(ctx)
	}
	return m.Stopped()
}

// verifiedPage is like Store.Page, but verifies a mapped page at every call. It is for the machine's own reads, which
// are rare compared with a guest's.
func verifiedPage(pages *memstore.Store, handle pagetrie.Value) []byte {
	if err := pages.Verify(handle); err != nil {
		panic(err)
	}
	return pages.Page(handle)
}
