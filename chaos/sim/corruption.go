package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// corruptCheckpoints corrupts the newest checkpoint of each given replica that reserveForCorruption allows. A corrupt
// copy replaces the file, so existing mappings stay intact, as pages in the kernel's cache would.
func (c *injector) corruptCheckpoints(f injection) endFunc {
	var hits uint64
	for _, n := range f.nodes {
		m := c.members[n-1]
		m.mu.Lock()
		files := m.device.files
		m.mu.Unlock()
		if files == nil {
			continue
		}
		release, ok := c.reserveForCorruption(n)
		if !ok {
			continue
		}
		var index uint64
		var file, what string
		m.rng.with(func(r *rand.Rand) { index, file, what = files.CorruptNewest(f.Variant(), r) })
		if index != 0 {
			hits++
			if filepath.Ext(file) == ".tree" {
				index = 0 // detected only if it is read, which may never happen
			}
			c.record(history.Event{Kind: history.Damaged, Node: uint8(n), Fault: uint32(f.number), Index: index, Text: what})
		}
		release()
	}
	return func() uint64 { return hits }
}

// restorableLocked reports whether the replica could restart from its own disk, now and later, despite corrupted
// checkpoints. That needs a valid checkpoint from which its log continues; otherwise it would quarantine its data and
// not vote until it has rejoined. A valid checkpoint older than a corrupt one does not count, because later checkpoints
// share the corrupt file and replace the valid one.
func (m *member) restorableLocked() bool {
	if m.device.files == nil {
		return true
	}
	valid, corrupted := m.device.files.NewestCheckpoints()
	if corrupted == 0 {
		return true
	}
	joins := false
	look := func(log *ground.Image) { joins = log.First <= valid+1 && valid > corrupted }
	if inc := m.inc; inc != nil {
		inc.disk.Look(look)
	} else {
		look(&m.device.image)
	}
	return joins
}

// flipEntry flips a bit in a random field of a log entry, and returns the field's name.
func flipEntry(e *raft.Log, r *rand.Rand) string {
	parts := []string{"index", "term", "type"}
	if len(e.Data) > 0 {
		parts = append(parts, "data")
	}
	if len(e.Extensions) > 0 {
		parts = append(parts, "checksum")
	}
	part := parts[r.IntN(len(parts))]
	switch part {
	case "index":
		e.Index ^= 1 << r.IntN(64)
	case "term":
		e.Term ^= 1 << r.IntN(64)
	case "type":
		e.Type ^= 1 << r.IntN(8)
	case "data":
		e.Data[r.IntN(len(e.Data))] ^= 1 << r.IntN(8)
	case "checksum":
		e.Extensions[r.IntN(len(e.Extensions))] ^= 1 << r.IntN(8)
	}
	return part
}

// reserveForCorruption reports whether a fault may destroy data of replica n now. It always may if the plan allows data
// loss or stalls. Otherwise the other replicas must have recovered from earlier faults (see reserveForDataLoss). If ok
// is false, the caller must skip the fault; if it is true, the caller must call release after injecting it.
func (c *injector) reserveForCorruption(n int) (release func(), ok bool) {
	if c.plan.Allow != (plan.Allow{}) {
		return func() {}, true
	}
	return c.reserveForDataLoss(n, nil)
}

// corruptLogs corrupts, in place, the log of each given replica that reserveForCorruption allows.
func (c *injector) corruptLogs(f injection) endFunc {
	var hits uint64
	for _, n := range f.nodes {
		m := c.members[n-1]
		release, ok := c.reserveForCorruption(n)
		if !ok {
			continue
		}
		m.mu.Lock()
		what := ""
		m.rng.with(func(r *rand.Rand) {
			if inc := m.inc; inc != nil {
				inc.disk.Look(func(m *ground.Image) { what = corruptLog(m, f.Variant(), r) })
				return
			}
			what = corruptLog(&m.device.image, f.Variant(), r)
		})
		m.device.corruptedLog = m.device.corruptedLog || what != ""
		m.mu.Unlock()
		if what != "" {
			hits++
			c.record(history.Event{Kind: history.Damaged, Node: uint8(n), Fault: uint32(f.number), Text: "log: " + what})
		}
		release()
	}
	return func() uint64 { return hits }
}

// corruptLog corrupts the log of a stopped or running replica, which notices only when it reads the log. It returns a
// description of the corruption, or "" if the log is empty.
func corruptLog(m *ground.Image, mode plan.Mode, r *rand.Rand) (what string) {
	if len(m.Log) == 0 {
		return ""
	}
	i := r.IntN(len(m.Log))
	switch mode {
	case plan.Truncate, plan.Stale:
		cut := len(m.Log) - 1 - r.IntN(min(len(m.Log), 8))
		m.Log = m.Log[:max(cut, 1)]
		return fmt.Sprintf("entries after %d are gone", m.Last())
	case plan.Zero:
		m.Log[i] = &raft.Log{Data: make([]byte, len(m.Log[i].Data)), Extensions: make([]byte, len(m.Log[i].Extensions))}
		return fmt.Sprintf("entry %d is all zero", m.First+uint64(i))
	}
	e := ground.CopyEntry(m.Log[i])
	where := flipEntry(e, r)
	m.Log[i] = e
	return fmt.Sprintf("entry %d has a bit of its %s flipped", m.First+uint64(i), where)
}
