//go:build cgo

package sim

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
)

// A run relies on the replicas' memory audit to find missed writes, and a silent audit looks like a healthy one. So the
// final replay ends with a positive control: it changes a byte behind the tracker, and expects the audit to find it.

// auditControl is a memstore.Tracking that notes the memories of a machine, and changes nothing about their tracking.
type auditControl struct {
	memstore.Tracking

	mu       sync.Mutex
	memories []trackedMemory
}

// trackedMemory is a memory and the address of its first byte.
type trackedMemory struct {
	*memstore.Memory
	base uintptr
}

// isAttached reports whether the memory is still in use. A detached one panics at any audit.
func (m trackedMemory) isAttached() (attached bool) {
	defer func() { _ = recover() }()
	return m.Audit(0, 0) == nil
}

// Track implements memstore.Tracking.
func (a *auditControl) Track(m *memstore.Memory, c memstore.MemoryConfig) (memstore.Mechanism, error) {
	if !c.Query {
		a.mu.Lock()
		a.memories = append(a.memories, trackedMemory{m, c.Base})
		a.mu.Unlock()
	}
	return a.Tracking.Track(m, c)
}

// maxControlPages bounds the memories' total size, and with it the control's cost. A larger state has no control.
const maxControlPages = 1 << 15

// largest returns the largest attached memory, and the total size of all.
func (a *auditControl) largest() (largest trackedMemory, total memstore.PageCount) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var most memstore.PageCount
	for _, m := range a.memories {
		if !m.isAttached() {
			continue
		}
		size := m.Version().Size
		if total += size; size > most {
			largest, most = m, size
		}
	}
	return largest, total
}

// run changes the last page of the largest memory, and applies empty rounds until the audit stops the machine. applying
// is the machine, or a wrapper of it. The error wraps errAuditMissed if the audit has failed the control, and any other
// error means that the control could not run. skipped is the reason why it does not apply, or "".
func (a *auditControl) run(machine Machine, applying raft.FSM) (skipped string, err error) {
	m, total := a.largest()
	switch {
	case runtime.GOOS != "linux":
		return "it needs Linux", nil
	case m.Memory == nil:
		return "no canister has a live memory", nil
	case total > maxControlPages:
		return "the canisters have more than 128 MiB of memory", nil
	}

	page, messages := memstore.PageIndex(m.Version().Size-1), m.Stats().Messages
	empty, err := (&fsm.Round{}).Encode()
	if err != nil {
		return "", err
	}
	if err := flipByte(m.base + uintptr(page)*memstore.PageSize); err != nil {
		return "", err
	}

	// Each canister may waste part of a slice, and the audit may be a slice ahead of its budget.
	last := machine.Status()
	rounds := 2 * (int(total) + (len(last.Canisters)+1)*memstore.AuditSlice) / memstore.AuditRoundPages
	for i := range rounds {
		result, applied := applying.Apply(&raft.Log{Index: last.Index + 1 + uint64(i), Data: empty}).(*fsm.RoundResult)
		if stopped := machine.Stopped(); stopped != nil || !applied {
			return "", judgeStop(stopped, page)
		}
		if result.Fuel > 0 || m.Stats().Messages != messages { // it may have committed or undone the change
			return "a canister runs in empty rounds", nil
		}
	}
	if !m.isAttached() {
		return "", errors.New("the changed memory was closed")
	}
	return "", fmt.Errorf("page %d of a memory was changed behind the tracker, and %w for %d rounds", page,
		errAuditMissed, rounds)
}

// judgeStop returns nil if the machine has stopped because the audit has found the changed page.
func judgeStop(stopped error, changed memstore.PageIndex) error {
	found, byAudit := errors.AsType[*fsm.AuditError](stopped)
	switch {
	case stopped == nil:
		return errors.New("an empty round was not applied")
	case !byAudit:
		return stopped
	case uint64(found.Page) != uint64(changed):
		return fmt.Errorf("page %d was changed behind the tracker, and %w: %v", changed, errAuditMissed, stopped)
	}
	return nil
}

// flipByte inverts a byte of this process's memory. It fails on a host without /proc.
func flipByte(address uintptr) error {
	f, err := os.OpenFile("/proc/self/mem", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	b := []byte{0}
	if _, err := f.ReadAt(b, int64(address)); err != nil {
		return err
	}
	_, err = f.WriteAt([]byte{^b[0]}, int64(address))
	return err
}
