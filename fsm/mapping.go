package fsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// A page that a round has written exists three times: in the page store, in the live memory and in the copy for
// queries. A page of a restored state exists once, in the kernel's cache of its file. MapCheckpoint makes a running
// state a restored one:
//
//	verify and map the files ──▶ copy what they lack (worldCopy) ──▶ audit the old instances
//	                                   ▲                                       │
//	                                   └── too many changes meanwhile ◀── hold up rounds ──▶ copy the rest, and switch
//
// The new world has a page store of its own, so no handle changes its meaning, and closing the old world frees
// everything. Its files get the scrub, quarantine and repair of a restored checkpoint's.
const (
	// switchPages is the most pages that are copied while rounds wait. Since a single round may write more, it doubles
	// with each attempt to catch up, up to maxSwitchPages (64 MiB).
	switchPages    = 1024
	maxSwitchPages = 16 * switchPages
	switchAttempts = 10
	// readersTimeout bounds the wait for the old world's readers, and readersPoll is the time between two checks.
	readersTimeout, readersPoll = time.Second, 2 * time.Millisecond
	// mappingAuditPages is the number of pages that are audited between two rounds.
	mappingAuditPages = 4 * memstore.AuditSlice
	// mappedCopyIn bounds copy-in, which would make a mapped memory private again after a thousand writes.
	mappedCopyIn = 8 << 20
)

// errOvertaken ends a mapping that cannot follow a change.
var errOvertaken = errors.New("a program, its snapshots or the whole state were replaced meanwhile")

// MapCheckpoint maps the memories of more than above bytes from c, and those that are mapped already. It frees their
// copies. c must be the last checkpoint that the machine has written or restored. It may be older than the state: the
// pages that differ, and all other memories, are copied, and so exist twice until the switch. If c is nil, nothing is
// mapped afterwards. The caller must have c to itself, and closes it.
//
// It runs concurrently with rounds, and returns how long it has held them up for the switch. No root changes, but View
// has no older states afterwards. After an error, the state is as before. Corruption of c quarantines it, and does not
// stop the machine.
func (m *Machine) MapCheckpoint(ctx context.Context, c *snapshot.Checkpoint, above uint64) (time.Duration, error) {
	next, err := m.beginMapping(ctx, c, above)
	if err != nil {
		return 0, fmt.Errorf("map checkpoint: %w", err)
	}

	paused, err := m.completeMapping(ctx, next)
	if !next.switched {
		err = errors.Join(err, next.close())
	}
	if err != nil {
		m.stopIfUnreadable(err)
		return 0, fmt.Errorf("map checkpoint: %w", err)
	}
	return paused, nil
}

// beginMapping returns a world that has only the large memories of c, with their files verified.
func (m *Machine) beginMapping(ctx context.Context, c *snapshot.Checkpoint, above uint64) (*worldCopy, error) {
	p, err := m.acquire()
	if err != nil {
		return nil, err
	}
	next := &worldCopy{from: p.world, saved: p.world.since(), canisters: map[CanisterID]recordCopy{}}
	var names []string
	for _, memory := range p.world.memories(&p.state) {
		_, isSaved := next.saved[memory.name]
		_, isMapped := p.world.mapped[memory.name] // a copy would take more memory than it has now
		if c != nil && isSaved && (isMapped || memory.version.Size.Bytes() > above) {
			names = append(names, memory.name)
		}
	}
	if err := m.release(p); err != nil {
		return nil, m.stop(err)
	}

	config := m.cfg.Store
	config.CopyIn.MappedBytes = cmp.Or(config.CopyIn.MappedBytes, mappedCopyIn)
	pages, err := memstore.OpenStore(config)
	if err != nil {
		return nil, err
	}
	next.sharedWorld = &sharedWorld{world: newWorld(State{}, pages), mapped: map[string]namedMemory{}, isCopy: true}

	if len(names) > 0 {
		if err := next.mapFiles(ctx, c, names); err != nil {
			return nil, errors.Join(err, next.close())
		}
	}
	return next, nil
}

// mapFiles maps the named memories of c. A file may be much older than c, so it is verified before the state depends
// on it.
func (w *worldCopy) mapFiles(ctx context.Context, c *snapshot.Checkpoint, names []string) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	c.Hold()
	w.checkpoint = c
	w.verification = newVerification()
	if err := c.Retain(names); err != nil {
		return err
	}

	for _, name := range names {
		file := c.Memory(name)
		if file == nil || file.Root != w.saved[name].root {
			return fmt.Errorf("%s is not the last checkpoint of this state", c.ID)
		}
		v, err := w.mapMemory(file)
		if err != nil {
			return err
		}
		w.mapped[name] = namedMemory{name: name, version: v, root: file.Root}
	}

	defer context.AfterFunc(ctx, w.verification.cancel)()
	return errors.Join(w.verifyFiles(), ctx.Err())
}

// completeMapping copies the state into next, and makes that the machine's world.
func (m *Machine) completeMapping(ctx context.Context, next *worldCopy) (paused time.Duration, err error) {
	if err := m.catchUp(ctx, next); err != nil {
		return 0, err
	}

	// Once an instance is gone, a write that its tracker has missed can no longer be detected.
	if _, err := m.auditInstances(ctx, mappingAuditPages); err != nil {
		return 0, err
	}

	for attempt := range switchAttempts {
		if err := m.catchUp(ctx, next); err != nil {
			return 0, err
		}
		paused, err = m.trySwitch(ctx, next, min(memstore.PageCount(switchPages)<<attempt, maxSwitchPages))
		if next.switched || err != nil {
			return paused, err
		}
	}
	return 0, errors.New("the rounds write pages faster than they can be copied")
}

// catchUp copies the newest state into next.
func (m *Machine) catchUp(ctx context.Context, next *worldCopy) error {
	p, err := m.acquire()
	if err != nil {
		return err
	}
	return errors.Join(next.update(ctx, p), m.release(p))
}

// trySwitch makes next the machine's world between two rounds, unless it lacks more than the given pages.
func (m *Machine) trySwitch(
	ctx context.Context, next *worldCopy, pages memstore.PageCount,
) (paused time.Duration, err error) {
	if err := m.awaitInstances(ctx); err != nil {
		return 0, err
	}
	start := time.Now()
	held, err := m.switchTo(ctx, next, pages)
	paused = time.Since(start)
	<-m.instances

	// The last release closes the old world, for which neither a round nor a query should wait.
	for i, p := range held {
		if next.switched && i == len(held)-1 {
			m.awaitReaders(ctx, p)
		}
		if releaseErr := m.release(p); releaseErr != nil {
			err = errors.Join(err, m.stop(releaseErr))
		}
	}
	return paused, err
}

// awaitReaders waits, for at most readersTimeout, until the caller's reference to p is the last one to its world.
func (m *Machine) awaitReaders(ctx context.Context, p *published) {
	for range readersTimeout / readersPoll {
		m.mu.RLock()
		isLast := p.users == 1 && len(p.world.alive) == 1
		m.mu.RUnlock()
		if isLast || !ctxwait.Sleep(ctx, readersPoll) {
			return
		}
	}
}

// switchTo is the part of trySwitch that needs m.instances. It returns the states that the caller must release.
func (m *Machine) switchTo(
	ctx context.Context, next *worldCopy, pages memstore.PageCount,
) (held []*published, err error) {
	defer pagetrie.CatchUnreadable(&err)
	p, err := m.acquire()
	if err != nil {
		return nil, err
	}
	held = []*published{p}
	if p.world == next.from && !next.isWithin(pages, &p.state) {
		return held, nil
	}
	if err := next.update(ctx, p); err != nil {
		return held, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped != nil {
		return held, m.stopped
	}
	held = append(append(m.window.kept, m.current), p)

	// The roots, the applied index and the indexes of sessions and requests hold no pages, and stay.
	next.switched = true
	next.newest.Store(&next.mapped)
	m.state, m.pages = next.state, next.pages
	m.current = &published{state: next.state, root: p.root, index: p.index, world: next.sharedWorld, users: 1,
		pin: next.pages.Pin()}
	next.alive = []*published{m.current}
	m.window = window{}
	m.scrubMapped(&next.world)
	return held, m.window.add(m, m.current)
}

// Checkpoint returns the checkpoint from whose files the state maps pages, or nil. It stays open until Release.
func (v *StateView) Checkpoint() *snapshot.Checkpoint { return v.p.world.checkpoint }
