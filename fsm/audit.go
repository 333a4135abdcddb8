package fsm

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
)

// The memory audit compares each canister's live memory with its committed page trie. It detects writes that the
// tracker missed. Comparing roots cannot: replicas with the same tracker can all miss the same write and still agree.
// The audit's budget is counted in pages, not in time, so that a simulation repeats from its seed.
const (
	// auditRoundPages is the number of pages that each round adds to the audit's budget. The round adds one more page
	// for every auditMessagesPerPage messages.
	auditRoundPages      = memstore.AuditRoundPages
	auditMessagesPerPage = 2
	// auditLeastPages is the minimum charge against the budget for auditing one range of pages, however short. It
	// accounts for the fixed cost of system calls.
	auditLeastPages = 32
	// auditHashPages is the extra charge for hashing a page that is mapped from a checkpoint file. With it, the audit
	// of a restored memory takes more rounds, and no more time in each.
	auditHashPages = 3
	// auditStepPages is the number of pages that Machine.Audit compares before it lets a round run.
	auditStepPages = 32 * memstore.AuditSlice
)

// AuditError reports that a canister's live memory differs from the committed state. It stops the machine.
type AuditError struct {
	Canister string
	// Round is the last round that was applied. The difference may be older.
	Round RoundNumber
	*memstore.MismatchError
}

func (e *AuditError) Error() string {
	return frozen.Sprintf("memory audit failed after round %d: canister %q: %v; dirty-page tracking has missed a write",
		e.Round, e.Canister, e.MismatchError)
}

// Unwrap returns the mismatch.
func (e *AuditError) Unwrap() error { return e.MismatchError }

// AuditResult describes a full audit that found no difference.
type AuditResult struct {
	// Round is the newest round when the audit began. Each page was compared in this round's state or a later one.
	Round     RoundNumber `json:"round"`
	Canisters int         `json:"canisters"`
	Pages     uint64      `json:"pages"`
}

// auditCursor is the next page to audit.
type auditCursor struct {
	canister CanisterID
	page     memstore.PageIndex
}

// rotation is the progress of the incremental audit that runs with each round. It is not replicated.
type rotation struct {
	auditCursor
	credit int // unspent budget in pages; negative if the last range exceeded it
}

// auditSlices continues the incremental audit by the number of pages that the round's budget allows. It runs before the
// round is applied.
func (m *Machine) auditSlices(round *Round) error {
	r := &m.rotation
	for r.credit += auditRoundPages + len(round.Messages)/auditMessagesPerPage; r.credit > 0; {
		hashedBefore := m.pages.Stats().Audited
		pages, found, err := r.step(&m.state, memstore.AuditSlice)
		if err != nil {
			return err
		}
		if !found {
			r.auditCursor = auditCursor{}
		}

		hashed := int(m.pages.Stats().Audited - hashedBefore)
		r.credit -= max(int(pages), auditLeastPages) + hashed*auditHashPages
	}
	return nil
}

// step audits at most limit pages of one canister, starting at the cursor, and advances the cursor. It returns the
// number of pages audited. found is false if the cursor is past the last canister.
func (at *auditCursor) step(s *State, limit memstore.PageCount) (pages memstore.PageCount, found bool, err error) {
	i, same := s.search(at.canister)
	if i == len(s.canisters) {
		return 0, false, nil
	}
	c := s.canisters[i]
	if !same {
		*at = auditCursor{canister: c.ID}
	}
	size := c.State.Memory.Size
	left := size - min(size, memstore.PageCount(at.page))
	if pages = min(left, limit); pages > 0 {
		err = c.auditError(s.Round, c.live.Audit(at.page, pages))
	}
	if at.page += memstore.PageIndex(pages); pages == left {
		*at = auditCursor{canister: c.ID + 1}
	}
	return pages, true, err
}

// auditError turns a mismatch in the canister's memory into an *AuditError, and returns other errors as they are.
func (c *canisterRecord) auditError(round RoundNumber, err error) error {
	if mismatch, ok := errors.AsType[*memstore.MismatchError](err); ok {
		return &AuditError{Canister: c.Name, Round: round, MismatchError: mismatch}
	}
	return err
}

// auditOutgoing audits the whole memory of a canister whose Wasm instance is about to be replaced. Once the instance is
// gone, a write that the tracker missed can no longer be detected.
func (w *roundWork) auditOutgoing(c *canisterRecord) error {
	return c.auditError(w.next.Round-1, c.live.Audit(0, c.live.State().Memory.Size))
}

// Audit compares the live memory of every canister with the committed state, byte for byte. If they differ, it stops
// the machine and returns an *AuditError. Any goroutine may call it. It works in short steps, and rounds are applied
// between them.
//
// It also verifies every page that is mapped from a checkpoint file, in any kind of memory. Corruption stops the
// machine with an error that matches snapshot.IsDamage.
func (m *Machine) Audit(ctx context.Context) (AuditResult, error) {
	if err := m.scrubNow(ctx); err != nil {
		return AuditResult{}, err
	}
	return m.auditInstances(ctx, auditStepPages)
}

// auditInstances compares all live memories, in steps of the given number of pages.
func (m *Machine) auditInstances(ctx context.Context, step memstore.PageCount) (AuditResult, error) {
	result := AuditResult{Round: m.Latest().Round}
	for at := (auditCursor{}); ; {
		pages, found, err := m.auditStep(ctx, &at, step)
		if err != nil {
			return AuditResult{}, err
		}
		if !found {
			return result, nil
		}
		if result.Pages += uint64(pages); at.page == 0 {
			result.Canisters++
		}
	}
}

// auditStep makes one step of a full audit between two rounds.
func (m *Machine) auditStep(
	ctx context.Context, at *auditCursor, limit memstore.PageCount,
) (memstore.PageCount, bool, error) {
	if err := m.awaitInstances(ctx); err != nil {
		return 0, false, fmt.Errorf("memory audit: %w", err)
	}
	defer func() { <-m.instances }()

	p, err := m.acquire()
	if err != nil {
		return 0, false, err
	}
	pages, found, err := at.step(&p.state, limit)
	if err = errors.Join(err, m.release(p)); err != nil {
		return 0, false, m.stop(err)
	}
	return pages, found, nil
}

// awaitInstances takes m.instances, unless it returns an error: ctx has ended, or the machine has stopped.
func (m *Machine) awaitInstances(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case m.instances <- struct{}{}:
		return nil
	case <-m.ended:
		return m.Stopped()
	case <-ctx.Done():
		return ctx.Err()
	}
}
