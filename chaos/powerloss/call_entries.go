//go:build linux && amd64

package powerloss

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

func (c *call) open(path string, flags uint64) {
	if flags&(unix.O_CREAT|unix.O_TRUNC) == 0 || len(c.model.disks) == 0 {
		return
	}
	if _, err := os.Stat(path); err == nil {
		if flags&unix.O_TRUNC != 0 {
			c.remap(path, extent{0, toEnd})
		}
		return
	}
	c.onSuccess(func(fd int64) {
		created, _ := os.Readlink(c.descriptor(uint64(fd))) // path may have been a dangling symbolic link
		if s, ok := c.model.slot(created); ok {
			s.dir.disk.record([]slot{s}, c, true)
		}
	})
}

// openHow handles openat2.
func (c *call) openHow() {
	flags, resolve := c.word(c.Args[2]), c.word(c.Args[2]+16) // struct open_how
	if resolve&unix.RESOLVE_IN_ROOT != 0 && flags&(unix.O_CREAT|unix.O_TRUNC) != 0 {
		c.refuseEverywhere() // the tracer would resolve the path differently
		return
	}
	c.open(c.pathAt(0), flags)
}

// create handles a call that makes a new, empty inode.
func (c *call) create(path string) {
	if s, ok := c.model.slot(path); ok {
		c.onSuccess(func(int64) { s.dir.disk.record([]slot{s}, c, true) })
	}
}

// relink handles a system call that adds, removes or moves names of existing inodes, such as link, unlink or rename.
// paths are the names that it may change.
func (c *call) relink(paths ...string) {
	var slots []slot
	for _, path := range paths {
		if s, ok := c.model.slot(path); ok {
			slots = append(slots, s)
		}
	}
	if len(slots) == 0 {
		return
	}
	c.onSuccess(func(int64) {
		if d := slots[0].dir.disk; len(slots) == len(paths) && d == slots[len(slots)-1].dir.disk {
			d.record(slots, c, false)
			return
		}
		for _, s := range slots {
			if !c.trusted() {
				s.dir.disk.fail(c.unsupported(s.name + " and a name outside the directory"))
			}
			s.dir.disk.record([]slot{s}, c, false)
		}
	})
}

// fsync handles fsync and fdatasync. The kernel does not execute them for watched files, which saves their time.
func (c *call) fsync() {
	n := c.model.node(c.file(0))
	if n == nil {
		c.syncParent()
		return
	}
	if _, flags, err := c.status(0); err != nil || flags&unix.O_PATH != 0 {
		return // the call fails
	}
	if d := n.disk; d.killIn > 0 && !c.trusted() {
		if d.killIn--; d.killIn == 0 {
			c.Kill()
			return
		}
	}
	if !c.ignored(n) {
		n.sync(c.Number == unix.SYS_FSYNC)
	}
	c.Answer(0)
}

// syncParent handles an fsync of the parent of a watched directory, which makes the watched directory's own name
// durable. It does nothing for other files.
func (c *call) syncParent() {
	var info unix.Stat_t
	if unix.Stat(c.file(0), &info) != nil {
		return
	}
	for _, d := range c.model.disks {
		if d.top.id == idOf(&info) && !c.ignored(d.top) {
			c.onSuccess(func(int64) { d.top.sync(false) })
		}
	}
}

func (c *call) ignored(n *node) bool {
	return c.model.Ignore != nil && !c.trusted() && c.model.Ignore(Sync{Path: n.name(), Stack: c.Stack()})
}

// syncAll handles sync and syncfs.
func (c *call) syncAll() {
	var info unix.Stat_t
	everywhere := c.Number == unix.SYS_SYNC
	if !everywhere && unix.Stat(c.file(0), &info) != nil {
		return
	}
	for _, d := range c.model.disks {
		if !everywhere && d.top.id.device != info.Dev {
			continue
		}
		for _, n := range d.nodes {
			n.sync(true)
		}
		d.top.sync(false)
		c.Answer(0)
	}
}

// name returns a current path of the node, relative to the parent of the watched directory.
func (n *node) name() string {
	path, _ := os.Readlink(n.handle())
	name, _ := filepath.Rel(filepath.Dir(n.disk.path), path) // both are absolute
	return name
}
