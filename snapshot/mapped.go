package snapshot

import (
	"errors"
	"slices"
)

// A state machine keeps a checkpoint open for as long as it maps its pages. The files then take disk space, even after
// the store has removed them.

// Retain closes the page files of all memories but the named ones, and removes those memories from c.Memories. The
// caller must be the checkpoint's only user.
func (c *Checkpoint) Retain(names []string) error {
	var errs []error
	c.Memories = slices.DeleteFunc(c.Memories, func(m *MemoryFile) bool {
		if slices.Contains(names, m.Name) {
			return false
		}
		for _, l := range m.Layers {
			errs = append(errs, l.close())
		}
		return true
	})
	return errors.Join(errs...)
}

// replacedFiles caches the result of Checkpoint.ReplacedBytes.
type replacedFiles struct {
	newest string // the ID of the checkpoint that it was compared with
	bytes  uint64
}

// ReplacedBytes returns the size of c's page files that the newest checkpoint of its store does not link, as after a
// merge. It returns 0 if c belongs to no store, or the store is empty.
func (c *Checkpoint) ReplacedBytes() uint64 {
	s := c.store
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	all := s.newestFirstLocked()
	if len(all) == 0 {
		return 0
	}
	if id := all[0].name.String(); id != c.replaced.newest {
		c.replaced = replacedFiles{newest: id}
		for _, m := range c.Memories {
			for _, l := range m.Layers {
				if info, err := l.file.Stat(); err == nil && !s.hasFile(id, info) {
					c.replaced.bytes += l.Entry.Length
				}
			}
		}
	}
	return c.replaced.bytes
}
