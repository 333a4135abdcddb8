//go:build linux && amd64

package powerloss

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// Model tracks the unsynced changes in the directories that a traced process asks it to watch. It is an exact.Observer
// for one run. The zero value is ready for use.
type Model struct {
	// Ignore, if not nil, is asked about each sync. If it returns true, the sync makes nothing durable, as if it had
	// been removed from the program.
	Ignore func(Sync) bool

	disks    []*disk
	trusted  int               // the process that has called Trust
	mappings map[int][]mapping // by process; see mappings.go
	blind    error             // set by the first call after which files may change unobserved
}

// Close releases the Model's descriptors. Call it when the run has ended.
func (m *Model) Close() {
	for _, d := range m.disks {
		d.close()
	}
	m.disks = nil
}

// Calls implements exact.Observer.
func (m *Model) Calls() (filters []exact.CallFilter) {
	for _, h := range handlers {
		filters = append(filters, h.filter)
	}
	return filters
}

// Observe implements exact.Observer.
func (m *Model) Observe(c *exact.Call) {
	i := slices.IndexFunc(handlers, func(h handler) bool { return uint64(h.filter.Number) == c.Number })
	handlers[i].handle(&call{Call: c, model: m, name: handlers[i].name})
}

func getxattr(path, name string, value []byte) (int, error) { return unix.Getxattr(path, name, value) }

// request handles getxattr, which traced processes use to send the Model commands such as Watch and Drop (see
// requestPrefix). It leaves ordinary getxattr calls to the kernel.
func (c *call) request() {
	text, isRequest := strings.CutPrefix(c.text(c.Args[1]), requestPrefix)
	var r request
	if !isRequest || json.Unmarshal([]byte(text), &r) != nil {
		return
	}
	var a answer
	var err error
	if a.Loss, err = c.serve(r, c.path(0)); err != nil {
		a.Error = err.Error()
	}
	reply, _ := json.Marshal(a) // it holds only numbers and a string
	if uint64(len(reply)) > c.Args[3] || !c.Write(c.Args[2], reply) {
		c.Answer(-int64(unix.ERANGE))
		return
	}
	c.Answer(int64(len(reply)))
}

func (c *call) serve(r request, dir string) (Loss, error) {
	m := c.model
	if r.Verb == verbTrust {
		m.trusted = c.Process
		return Loss{}, nil
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(dir))
	if err != nil {
		return Loss{}, err
	}
	dir = filepath.Join(parent, filepath.Base(dir))
	i := slices.IndexFunc(m.disks, func(d *disk) bool { return d.path == dir })
	switch {
	case r.Verb == verbWatch && i >= 0:
		return Loss{}, m.disks[i].reset()
	case r.Verb == verbWatch:
		return Loss{}, m.watch(dir)
	case i < 0:
		return Loss{}, errors.New("the directory is not watched")
	case r.Verb == verbKill:
		m.disks[i].killIn = r.Syncs
		return Loss{}, nil
	case m.blind != nil:
		return Loss{}, m.blind
	}
	c.ChangedFiles()
	if r.Verb == verbTear {
		return m.disks[i].losePower(rand.New(rand.NewPCG(r.Seed, 0)))
	}
	return m.disks[i].losePower(nil)
}

func (m *Model) watch(dir string) error {
	for _, d := range m.disks {
		if within(dir, d.path) || within(d.path, dir) {
			return fmt.Errorf("it overlaps with %s, which is watched", d.path)
		}
	}
	d := &disk{path: dir}
	m.disks, m.mappings = append(m.disks, d), nil
	return d.reset()
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// node returns the watched file or directory that path leads to, or nil.
func (m *Model) node(path string) *node {
	var info unix.Stat_t
	if len(m.disks) == 0 || unix.Stat(path, &info) != nil {
		return nil
	}
	for _, d := range m.disks {
		if n := d.nodes[idOf(&info)]; n != nil {
			return n
		}
	}
	return nil
}

// slot returns the directory entry that path names, which need not exist. It reports whether that entry is watched.
func (m *Model) slot(path string) (slot, bool) {
	parent, name := filepath.Split(strings.TrimRight(path, "/")) // not Clean: the kernel resolves links before ".."
	var info unix.Stat_t
	if len(m.disks) == 0 || unix.Stat(parent, &info) != nil {
		return slot{}, false
	}
	for _, d := range m.disks {
		if dir := d.nodes[idOf(&info)]; dir != nil {
			return slot{dir, name}, dir.entries != nil
		}
		if d.top.id == idOf(&info) && name == filepath.Base(d.path) {
			return slot{d.top, name}, true
		}
	}
	return slot{}, false
}
