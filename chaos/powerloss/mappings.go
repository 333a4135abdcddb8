//go:build linux && amd64

package powerloss

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A store to a shared memory mapping changes a file without a system call, so the Model cannot simulate writable shared
// mappings. Read-only ones are common and allowed, but mprotect could make one writable later. mprotect is frequent, so
// Model.mappings caches each process's shared mappings of watched files. The cache may list mappings that are gone, but
// includes every one that could become writable.

// mapping is a shared mapping of a watched file.
type mapping struct {
	from, to uint64
	path     string
	disk     *disk
}

func (c *call) mmap() {
	if c.Args[3]&unix.MAP_ANONYMOUS != 0 || c.model.node(c.file(4)) == nil {
		return
	}
	if c.Args[2]&unix.PROT_WRITE != 0 {
		c.name = "a writable shared mapping"
		c.refuse(c.file(4))
	} else if _, flags, err := c.status(4); err != nil || flags&unix.O_ACCMODE == unix.O_RDWR {
		delete(c.model.mappings, c.Process)
	}
}

func (c *call) mremap() {
	if len(c.mapped()) > 0 {
		delete(c.model.mappings, c.Process)
	}
}

// useMapping handles a system call that lets mapped memory change or sync its file: mprotect with PROT_WRITE, madvise
// with MADV_REMOVE, or msync. If it succeeds on a shared mapping of a watched file, the next power loss of that
// directory returns an error.
func (c *call) useMapping() {
	if c.trusted() || len(c.mapped()) == 0 {
		return
	}
	delete(c.model.mappings, c.Process)
	for _, m := range c.mapped() {
		c.onSuccess(func(int64) { m.disk.fail(c.unsupported("a shared mapping of " + m.path)) })
	}
}

// mapped returns the cached mappings that overlap with the addresses in the call's first two arguments.
func (c *call) mapped() []mapping {
	m := c.model
	if len(m.disks) == 0 {
		return nil
	}
	all, cached := m.mappings[c.Process]
	if !cached {
		if all = c.readMappings(); m.mappings == nil {
			m.mappings = map[int][]mapping{}
		}
		m.mappings[c.Process] = all
	}
	from, to := c.Args[0], c.Args[0]+max(c.Args[1], 1) // mremap duplicates a mapping if the length is 0
	return slices.DeleteFunc(slices.Clone(all), func(m mapping) bool { return m.to <= from || m.from >= to })
}

func (c *call) readMappings() (all []mapping) {
	text, _ := os.ReadFile(c.proc("maps"))          // empty if the process was killed
	for line := range strings.Lines(string(text)) { // "from-to r--s offset device inode path"
		start := strings.IndexByte(line, '/')
		var m mapping
		var access string
		if n, _ := fmt.Sscanf(line, "%x-%x %s", &m.from, &m.to, &access); n < 3 || start < 0 || access[3] != 's' {
			continue
		}
		m.path = strings.TrimSuffix(line[start:], "\n")
		for _, m.disk = range c.model.disks {
			if within(m.path, m.disk.path) {
				all = append(all, m)
			}
		}
	}
	return all
}
