//go:build linux && amd64

package powerloss

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// disk is a watched directory.
type disk struct {
	path  string
	top   *node // the parent directory, modelled with this one entry only
	nodes map[inodeID]*node

	pending  []*operation // unsynced operations on directory entries, oldest first
	lastMove *operation   // the newest move of a directory to another parent
	removed  int          // names that were removed since the last sweep

	killIn int   // the number of syncs until a process is killed; 0 for never
	err    error // the first reason why the model no longer knows what is durable
}

type inodeID struct{ device, number uint64 }

func idOf(info *unix.Stat_t) inodeID { return inodeID{info.Dev, info.Ino} }

// permissions are the bits of a mode that chmod sets.
const permissions = 0o7777

// node is a regular file, a directory or a symbolic link.
type node struct {
	disk *disk
	id   inodeID
	kind uint32 // S_IFREG, S_IFDIR or S_IFLNK
	// fd is an open descriptor of the node. It keeps a removed file's contents available, in case a power loss restores
	// its name, and keeps the kernel from reusing its inode number.
	fd    int
	modes []uint32 // earlier permissions that a power loss may restore, oldest first

	edits []edit // of a regular file, since its last sync

	entries map[string]*node      // of a directory
	last    map[string]*operation // the newest operation on each name since the directory's last sync
}

// handle returns a path to the node that works even if it has no name.
func (n *node) handle() string { return fmt.Sprint("/proc/self/fd/", n.fd) }

func (n *node) stat() (info unix.Stat_t) {
	n.disk.fail(unix.Fstat(n.fd, &info))
	return info
}

func (n *node) size() int64 { return n.stat().Size }

// sync makes the node's contents or entries durable, and its mode too if metadata is true.
func (n *node) sync(metadata bool) {
	if n.edits = nil; metadata {
		n.modes = nil
	}
	if len(n.last) == 0 {
		return
	}
	for _, op := range n.last {
		op.commit()
	}
	clear(n.last)
	n.disk.prune()
}

// fail records err as the reason why the model is no longer reliable. Only the first non-nil error is kept.
func (d *disk) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

// reset declares the present contents durable.
func (d *disk) reset() error {
	d.close()
	*d = disk{path: d.path, nodes: map[inodeID]*node{}}
	d.top = &node{disk: d, kind: unix.S_IFDIR, entries: map[string]*node{}, last: map[string]*operation{}}
	if d.top.fd, d.err = unix.Open(filepath.Dir(d.path), unix.O_PATH|unix.O_CLOEXEC, 0); d.err != nil {
		return d.err
	}
	info := d.top.stat()
	d.top.id = idOf(&info)
	root := slot{d.top, filepath.Base(d.path)}
	root.set(d.load(root, true))
	return d.err
}

func (d *disk) close() {
	for _, n := range d.nodes {
		_ = unix.Close(n.fd) // it was only read
	}
	if d.top != nil {
		_ = unix.Close(d.top.fd)
	}
}

// errUnknownInode means that a name leads to an inode whose unsynced changes the model has not seen.
var errUnknownInode = errors.New("unknown inode")

// load looks up the directory entry s in the real file system and returns its node, or nil if there is no such entry.
// If the model does not know the inode and adopt is true, load adds a node for it and treats its contents as durable.
func (d *disk) load(s slot, adopt bool) *node {
	n, err := d.find(s)
	if errors.Is(err, errUnknownInode) && adopt {
		n, err = d.adopt(s)
	}
	if err != nil {
		d.fail(fmt.Errorf("%s cannot be modelled: %w", filepath.Join(s.dir.name(), s.name), err))
	}
	return n
}

func (d *disk) find(s slot) (*node, error) {
	var info unix.Stat_t
	switch err := unix.Fstatat(s.dir.fd, s.name, &info, unix.AT_SYMLINK_NOFOLLOW); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case d.nodes[idOf(&info)] == nil:
		return nil, errUnknownInode
	}
	return d.nodes[idOf(&info)], nil
}

func (d *disk) adopt(s slot) (*node, error) {
	var info unix.Stat_t
	if err := unix.Fstatat(s.dir.fd, s.name, &info, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return nil, err
	}
	n := &node{disk: d, id: idOf(&info), kind: info.Mode & unix.S_IFMT}
	flags, supported := map[uint32]int{unix.S_IFREG: unix.O_RDONLY, unix.S_IFDIR: unix.O_PATH,
		unix.S_IFLNK: unix.O_PATH}[n.kind]
	if !supported {
		return nil, errors.New("it is a special file")
	}
	var err error
	if n.fd, err = unix.Openat(s.dir.fd, s.name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0); err != nil {
		return nil, err
	}
	if d.nodes[n.id] = n; n.kind != unix.S_IFDIR {
		return n, nil
	}
	n.entries, n.last = map[string]*node{}, map[string]*operation{}
	entries, err := os.ReadDir(n.handle())
	for _, e := range entries {
		inside := slot{n, e.Name()}
		inside.set(d.load(inside, true))
	}
	return n, err
}

// sweep closes and forgets the nodes of deleted files, except those that a power loss could still bring back.
func (d *disk) sweep() {
	live := map[*node]bool{nil: true}
	var mark func(*node)
	mark = func(n *node) {
		if !live[n] {
			live[n] = true
			for _, inside := range n.entries {
				mark(inside)
			}
		}
	}
	mark(d.top)
	for _, op := range d.pending {
		for _, c := range op.changes {
			mark(c.dir)
			mark(c.before)
		}
	}
	for id, n := range d.nodes {
		if !live[n] {
			_ = unix.Close(n.fd) // it was only read
			delete(d.nodes, id)
		}
	}
	d.removed = 0
}
