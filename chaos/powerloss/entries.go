//go:build linux && amd64

package powerloss

import (
	"math/rand/v2"
	"slices"
)

// slot is a name in a directory.
type slot struct {
	dir  *node
	name string
}

func (s slot) set(n *node) {
	if n == nil {
		delete(s.dir.entries, s.name)
	} else {
		s.dir.entries[s.name] = n
	}
}

// change records that a directory entry (slot) went from one node to another. A nil node means that the entry does not
// exist.
type change struct {
	slot
	before, after *node
}

// operation is the set of directory entries that one system call has changed. A power loss keeps or loses it as a
// whole.
type operation struct {
	changes []change
	needs   []*operation // earlier operations that must be durable if this one is
	durable bool
}

// commit marks the operation as durable, along with every operation that it depends on.
func (op *operation) commit() {
	for todo := []*operation{op}; len(todo) > 0; {
		op, todo = todo[len(todo)-1], todo[:len(todo)-1]
		if op != nil && !op.durable {
			todo = append(todo, op.needs...)
			*op = operation{durable: true}
		}
	}
}

// record adds a pending operation for the directory entries in slots, which the call c has just changed. creates is
// true if the call made a new inode. An operation of the trusted process is durable at once.
func (d *disk) record(slots []slot, c *call, creates bool) {
	op := &operation{}
	for _, s := range slots {
		if before, after := s.dir.entries[s.name], d.load(s, creates || c.trusted()); before != after {
			op.changes = append(op.changes, change{s, before, after})
		}
	}
	for _, c := range op.changes {
		op.needs = append(op.needs, c.dir.last[c.name])
		c.dir.last[c.name] = op
		c.set(c.after)
		if c.before != nil {
			d.order(op, c)
		}
	}
	if d.pending = append(d.pending, op); c.trusted() || len(op.changes) == 0 {
		op.commit()
		d.prune()
	}
}

// order adds the dependencies that op has because its change c removes or moves a name: the operations that emptied a
// removed directory, or the previous move of a directory to another parent.
func (d *disk) order(op *operation, c change) {
	moved := slices.IndexFunc(op.changes, func(other change) bool { return other.after == c.before })
	switch {
	case moved < 0:
		d.removed++
		for _, inside := range c.before.last { // a directory is emptied before it is removed
			op.needs = append(op.needs, inside)
		}
	case c.before.entries != nil && op.changes[moved].dir != c.dir && d.lastMove != op:
		op.needs, d.lastMove = append(op.needs, d.lastMove), op // in another order, directories could form a cycle
	}
}

// prune drops durable operations from d.pending. Once enough names have been removed, it also calls sweep to release
// unreachable nodes.
func (d *disk) prune() {
	d.pending = slices.DeleteFunc(d.pending, func(op *operation) bool { return op.durable })
	if d.removed > 8+len(d.nodes)/4 {
		d.sweep()
	}
}

// undoOperations reverts unsynced directory operations in the model, and returns how many. If r is nil it reverts all.
// Otherwise it reverts a random subset, and every operation that depends on a reverted one.
func (d *disk) undoOperations(r *rand.Rand) int {
	var lost []*operation
	if r == nil {
		lost = d.pending
	} else {
		oneIn := 2 << r.IntN(3)
		isLost := map[*operation]bool{}
		for _, op := range d.pending {
			if r.IntN(oneIn) == 0 || slices.ContainsFunc(op.needs, func(need *operation) bool { return isLost[need] }) {
				lost, isLost[op] = append(lost, op), true
			}
		}
	}
	for _, op := range slices.Backward(lost) {
		for _, c := range op.changes {
			c.set(c.before)
		}
	}
	return len(lost)
}
