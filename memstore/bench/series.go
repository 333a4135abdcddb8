package bench

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/host/cputime"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Names of series that are not memstore trackers. untracked and resident are the baseline modes, which track nothing.
const (
	untracked memstore.Tracker = "untracked"
	resident  memstore.Tracker = "resident"
	// noPause is the adaptive tracker with messages run back to back, which leaves no time for background work.
	noPause memstore.Tracker = "adaptive, no pauses"
)

// Sample is the cost of one message.
type Sample struct {
	CPU, Wall time.Duration // excluding Save
	Save      time.Duration // copying into the store and the trie
	Compare   time.Duration // part of CPU: comparing candidates by bytes
	Counts    Counts

	Background time.Duration // total time of the series' background work so far
	BroughtIn  uint64        // total pages copied in by that work
}

// Counts holds the exact counters of one message.
type Counts struct {
	Signals, Syscalls, Copied, Compared, Changed, PageFaults uint64
}

// series is a Wasm instance under one tracker or baseline mode, on which messages are run and measured.
type series interface {
	// message runs one message and measures it; cold asks for a fresh mapping, whose cost is included.
	message(op string, p Pattern, x int, cold bool) (Sample, error)
	close() error
}

func pageFaults() uint64 {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u)
	return uint64(u.Minflt + u.Majflt)
}

// measure times f.
func measure(f func() error) (s Sample, err error) {
	faults, wall, cpu := pageFaults(), time.Now(), cputime.Process()
	err = f()
	s.CPU, s.Wall = cputime.Process()-cpu, time.Since(wall)
	s.Counts.PageFaults = pageFaults() - faults
	return s, err
}

// source says where a memory's contents are when a measurement begins. Each series gets its own version, since only one
// memory may commit on top of a version.
type source struct {
	Name string
	file *os.File // the contents as a flat file; nil for zeroes
	copy bool     // copy the contents into the store instead of mapping the file
}

// version creates a version in the Store s that has the source's contents and the given size.
func (f source) version(s *memstore.Store, pages memstore.PageCount) (memstore.Version, error) {
	v := memstore.Version{Size: pages}
	if f.file == nil {
		return v, nil
	}
	first, err := s.AddFile(memstore.PageArea{File: f.file, Pages: pages})
	if err != nil {
		return v, err
	}
	b := pagetrie.Map{}.Edit()
	for i := range pagetrie.Value(pages) {
		b.Insert(uint64(i), first+i)
	}
	v.Pages = b.Map()
	if !f.copy {
		return v, nil
	}
	defer s.Drop(v)
	d := pagetrie.Map{}.Edit()
	for i, h := range v.Pages.All() {
		c, err := s.Add(s.Page(h))
		if err != nil {
			return v, err
		}
		d.Insert(i, c)
	}
	return memstore.Version{Size: pages, Pages: d.Map()}, nil
}

// tracked is the series for a memory under a tracker.
type tracked struct {
	rig    *rig
	config memstore.MemoryConfig
	m      *memstore.Memory
	kinds  map[string]uint64

	auditAt     memstore.PageCount // the next page to audit
	auditCredit int                // pages that the audit is due to read; negative after a slice
}

func newTracked(w *workshop, s *memstore.Store, name memstore.Tracker, from source, pages memstore.PageCount, query bool) (*tracked, error) {
	v, err := from.version(s, pages)
	if err != nil {
		return nil, err
	}
	r, err := w.rig(pages)
	if err != nil {
		return nil, err
	}
	t := &tracked{rig: r, kinds: map[string]uint64{}, config: memstore.MemoryConfig{
		Store: s, Tracker: name, Base: r.base, Reserved: 4 << 30, Size: pages.Bytes(),
		Version: v, Query: query, Clock: cputime.Process,
	}}
	if t.m, err = memstore.Attach(t.config); err != nil {
		r.close()
		return nil, err
	}
	return t, nil
}

func (t *tracked) kind(op string, p Pattern) uint64 {
	k, known := t.kinds[op+p.Name]
	if !known {
		k = uint64(len(t.kinds) + 1)
		t.kinds[op+p.Name] = k
	}
	return k
}

func (t *tracked) message(op string, p Pattern, x int, cold bool) (Sample, error) {
	var before memstore.Stats
	if !cold {
		before = t.m.Stats()
	}
	kind := t.kind(op, p)
	s, err := measure(func() error {
		prepare := t.audit
		if cold {
			prepare = t.reattach
		}
		if err := prepare(); err != nil {
			return err
		}
		if err := t.m.BeginKind(kind); err != nil {
			return err
		}
		if err := t.rig.run(op, p, x); err != nil {
			return err
		}
		if t.config.Query {
			return t.m.Rollback(t.rig.pages)
		}
		_, err := t.m.Commit(t.rig.pages)
		return err
	})
	after := t.m.Stats()
	s.Save, s.Compare = after.Save-before.Save, after.Compare-before.Compare
	s.CPU, s.Wall = s.CPU-s.Save, max(s.Wall-s.Save, 0)
	s.Background, s.BroughtIn = after.Background, after.BroughtIn
	s.Counts.Signals = after.Signals - before.Signals
	s.Counts.Syscalls = after.Syscalls - before.Syscalls
	s.Counts.Copied = after.Copied - before.Copied
	s.Counts.Compared = after.Compared - before.Compared
	s.Counts.Changed = after.Changed - before.Changed
	return s, err
}

// audit does the auditing that a replica does before a round of one message. Query instances are not audited.
func (t *tracked) audit() error {
	if t.config.Query {
		return nil
	}
	if t.auditCredit += memstore.AuditRoundPages; t.auditCredit > 0 {
		if err := t.m.Audit(memstore.PageIndex(t.auditAt), memstore.AuditSlice); err != nil {
			return err
		}
		t.auditAt = (t.auditAt + memstore.AuditSlice) % t.rig.pages
		t.auditCredit -= memstore.AuditSlice
	}
	return t.m.AuditExpiring()
}

// reattach reloads the memory's version, as after a restart.
func (t *tracked) reattach() error {
	if err := t.m.Detach(); err != nil {
		return err
	}
	c := t.config
	c.Like, c.Version = t.m, t.m.Version()
	var err error
	t.m, err = memstore.Attach(c)
	return err
}

func (t *tracked) close() error {
	err := t.m.Detach()
	t.config.Store.Drop(t.m.Version())
	t.rig.close()
	return err
}

// plain is the series for the baseline modes, which run without a tracker.
type plain struct {
	rig  *rig
	mode memstore.Tracker
	file *os.File
}

func newPlain(w *workshop, mode memstore.Tracker, from source, pages memstore.PageCount) (*plain, error) {
	r, err := w.rig(pages)
	if err != nil {
		return nil, err
	}
	p := &plain{rig: r, mode: mode, file: from.file}
	if err := p.lay(); err != nil {
		return nil, err
	}
	if mode == resident {
		_, _, e := unix.Syscall(unix.SYS_MADVISE, r.base, uintptr(pages.Bytes()), unix.MADV_POPULATE_WRITE)
		if e != 0 {
			return nil, fmt.Errorf("madvise(MADV_POPULATE_WRITE), which needs Linux 5.14: %w", e)
		}
	}
	return p, nil
}

func (p *plain) lay() error {
	flags, fd := unix.MAP_PRIVATE|unix.MAP_FIXED, -1
	if p.file != nil {
		fd = int(p.file.Fd())
	} else {
		flags |= unix.MAP_ANON | unix.MAP_NORESERVE
	}
	_, _, e := unix.Syscall6(unix.SYS_MMAP, p.rig.base, uintptr(p.rig.pages.Bytes()), unix.PROT_READ|unix.PROT_WRITE,
		uintptr(flags), uintptr(fd), 0)
	if e != 0 {
		return fmt.Errorf("mmap: %w", e)
	}
	return nil
}

func (p *plain) message(op string, pat Pattern, x int, _ bool) (Sample, error) {
	return measure(func() error {
		if p.mode == untracked {
			if err := p.lay(); err != nil {
				return err
			}
		}
		return p.rig.run(op, pat, x)
	})
}

func (p *plain) close() error { p.rig.close(); return nil }

// contentsFile writes a file of pages, none of them zero, and unlinks it.
func contentsFile(dir string, pages memstore.PageCount) (*os.File, error) {
	f, err := os.CreateTemp(dir, "lockstep-bench-*")
	if err != nil {
		return nil, fmt.Errorf("checkpoint file: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, fmt.Errorf("checkpoint file: %w", err)
	}
	buf := make([]byte, 4<<20)
	for at := uint64(0); at < pages.Bytes(); at += uint64(len(buf)) {
		for i := 0; i < len(buf); i += 8 {
			buf[i], buf[i+1], buf[i+7] = byte(at>>22)+1, byte(i>>12), byte(i>>3)
		}
		if _, err := f.Write(buf[:min(uint64(len(buf)), pages.Bytes()-at)]); err != nil {
			return nil, fmt.Errorf("checkpoint file: %w", err)
		}
	}
	return f, nil
}

// summary returns the median and the quartiles of durations.
func summary(d []time.Duration) (median, low, high time.Duration) {
	if len(d) == 0 {
		return 0, 0, 0
	}
	d = slices.Sorted(slices.Values(d))
	n := len(d)
	return d[n/2], d[n/4], d[n*3/4]
}

// settleHeap collects garbage, so that the collector does not run during a measurement.
func settleHeap() { runtime.GC() }
