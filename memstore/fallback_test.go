//go:build cgo

package memstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// refusing is a tracker that hits a resource limit in some calls, before or after doing its work.
type refusing struct {
	Mechanism
	random *rand.Rand
	met    *int
}

func (r *refusing) try(f func() error) error {
	at := r.random.IntN(20)
	if at > 1 {
		return f()
	}
	if at == 1 {
		if err := f(); err != nil {
			return err
		}
	}
	*r.met++
	return &MapError{Op: "a planted call", Errno: syscall.ENOMEM}
}

func (r *refusing) Attach() error   { return r.try(r.Mechanism.Attach) }
func (r *refusing) begin() error    { return r.try(r.Mechanism.begin) }
func (r *refusing) Rollback() error { return r.try(r.Mechanism.Rollback) }
func (r *refusing) committed(changed []PageIndex, grown PageCount) error {
	return r.try(func() error { return r.Mechanism.committed(changed, grown) })
}
func (r *refusing) advance(pages []PageIndex) error {
	return r.try(func() error { return r.Mechanism.advance(pages) })
}
func (r *refusing) resized(grown PageCount) error {
	return r.try(func() error { return r.Mechanism.(idleMechanism).resized(grown) })
}
func (r *refusing) inspect(pages PageRun, read func(PageRun)) error {
	return r.try(func() error { return r.Mechanism.(idleMechanism).inspect(pages, read) })
}
func (r *refusing) Collect(runs []PageRun) (found []PageRun, err error) {
	if _, ok := r.Mechanism.(*signalTracker); ok { // its limits are met in the signal handler
		return r.Mechanism.Collect(runs)
	}
	err = r.try(func() (err error) { found, err = r.Mechanism.Collect(runs); return err })
	return found, err
}

// TestLimitsAnywhere injects resource limits at any tracker call, and makes the signal handler run out of mappings
// during messages. No program may notice.
func TestLimitsAnywhere(t *testing.T) {
	longtest.Require(t, "exhausts limits of the host")
	defer func(f func() int64) { mostMappings = f }(mostMappings)
	mostMappings = func() int64 { return 24 }
	for _, name := range Trackers() {
		t.Run(string(name), func(t *testing.T) {
			met := 0
			for seed := range uint64(programs(t, 10)) {
				random := rand.New(rand.NewPCG(seed, 1))
				_, err := conform(t.TempDir(), name, newSeeded(seed, 30), func(m *Memory) Mechanism {
					e := m.tracker.(*fallbackTracker)
					e.onFallback = func(error) { met++ }
					eager(m)
					e.Mechanism = &refusing{e.Mechanism, random, new(int)}
					return e
				})
				if err != nil {
					t.Fatalf("%v; seed %d", err, seed)
				}
			}
			if met == 0 {
				t.Error("no memory met a limit")
			}
		})
	}
}

// TestRealLimits runs every tracker in a process of its own that has no mapping left, or may open no more files.
func TestRealLimits(t *testing.T) {
	longtest.Require(t, "exhausts limits of the host")
	if limit, name, ok := strings.Cut(os.Getenv("LOCKSTEP_LIMIT"), "/"); ok {
		if err := underLimit(t.TempDir(), Tracker(name), limit); err != nil {
			t.Fatal(err)
		}
		return
	}
	if mostMappings() > 200_000 {
		t.Skip("vm.max_map_count is large")
	}
	for _, limit := range []string{"mappings", "files"} {
		for _, name := range Trackers() {
			t.Run(limit+"/"+string(name), func(t *testing.T) {
				c := exec.Command(os.Args[0], "-test.run=^TestRealLimits$")
				c.Env = append(os.Environ(), "LOCKSTEP_LIMIT="+limit+"/"+string(name))
				if out, err := c.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%.3000s", err, out)
				}
			})
		}
	}
}

// underLimit runs messages on a memory, each of which hits the limit at a different step.
func underLimit(dir string, name Tracker, limit string) (err error) {
	debug.SetGCPercent(-1) // what the runtime needs is no tracker's matter: it has it before
	heap := make([]byte, 512<<20)
	runtime.KeepAlive(heap)
	heap = nil
	runtime.GC()
	exhaust := exhaustMappings
	if limit == "files" {
		exhaust = exhaustFiles
	}
	const wasm = 8 // 128 pages, of which a message writes every third
	s, err := OpenStore(StoreConfig{ReserveBytes: 1 << 30, CopyIn: CopyInConfig{LeastBytes: 1, Manual: true}})
	if err != nil {
		return err
	}
	for _, step := range []string{"attach", "begin", "write", "end"} {
		for _, keep := range []bool{true, false} {
			e, err := newEngine(wasm*WasmPageSize, wasm*WasmPageSize)
			if err != nil {
				return err
			}
			release := func() {}
			reach := func(at string) {
				if at == step {
					release = exhaust()
				}
			}
			err = oneUnderLimit(s, e, name, keep, reach)
			release()
			if err := errors.Join(err, e.close()); err != nil {
				return fmt.Errorf("limit reached at %s, commit %v: %w", step, keep, err)
			}
		}
	}
	if name == TrackerProtect && limit == "mappings" {
		err = protectWithoutMappings(s)
	}
	return errors.Join(err, s.Close())
}

func oneUnderLimit(s *Store, e *engine, name Tracker, keep bool, reach func(string)) error {
	reach("attach")
	m, err := Attach(MemoryConfig{Store: s, Tracker: name, Base: addrOf(e.mem), Reserved: uint64(len(e.mem)), Size: uint64(len(e.mem))})
	if err != nil {
		return err
	}
	defer m.Detach()
	model := make([]byte, len(e.mem))
	for n := range 8 {
		if n == 4 {
			reach("begin")
		}
		if err := m.Begin(); err != nil {
			return err
		}
		before := slices.Clone(model)
		for p := n % 3; p < len(e.mem)/PageSize; p += 3 {
			if n == 4 && p/3 == 30 {
				reach("write")
			}
			e.mem[p*PageSize+n], model[p*PageSize+n] = byte(p+n), byte(p+n)
		}
		if n == 4 {
			reach("end")
		}
		if !keep && n >= 4 {
			model = before
			if err := m.Rollback(e.pages()); err != nil {
				return err
			}
		} else if c, err := m.Commit(e.pages()); err != nil {
			return err
		} else if want := diffPages(before, model); !slices.Equal(c.Changed, want) {
			return fmt.Errorf("message %d: changed %v, want %v", n, c.Changed, want)
		}
		if at := mismatch(e.mem, model); at >= 0 {
			return fmt.Errorf("message %d: the memory differs from the model at %#x", n, at)
		}
	}
	return nil
}

// mappings are held by a TestRealLimits process. After their first use they are nearly all that the kernel allows.
var mappings struct {
	held []byte
	at   int // the first page that may be split off
}

// exhaustMappings uses up vm.max_map_count, but for a few mappings that the runtime and the page store need. What is released is enough for a memory.
func exhaustMappings() (release func()) {
	const few, enough = 64 * PageSize, 8192 * PageSize
	m := &mappings
	if m.held == nil {
		b, err := unix.Mmap(-1, 0, int(mostMappings()+100)*2*PageSize, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON|unix.MAP_NORESERVE)
		if err != nil {
			panic(err)
		}
		m.held, m.at = b, PageSize
	}
	var err error
	for ; m.at < len(m.held) && err == nil; m.at += 2 * PageSize {
		err = unix.Mprotect(m.held[m.at:m.at+PageSize], unix.PROT_READ)
	}
	if err != unix.ENOMEM {
		panic(fmt.Sprintf("mappings did not run out: %v", err))
	}
	merge := func(size int) {
		_ = unix.Mprotect(m.held[m.at-size:m.at], unix.PROT_NONE)
		m.at -= size
	}
	merge(few)
	return func() { merge(enough) }
}

// exhaustFiles opens as many files as the process may.
func exhaustFiles() (release func()) {
	var most unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &most)
	fewer := unix.Rlimit{Cur: 64, Max: most.Max}
	_ = unix.Setrlimit(unix.RLIMIT_NOFILE, &fewer)
	var open []int
	for {
		fd, err := unix.Open("/dev/null", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			break
		}
		open = append(open, fd)
	}
	return func() {
		for _, fd := range open {
			_ = unix.Close(fd)
		}
		_ = unix.Setrlimit(unix.RLIMIT_NOFILE, &most)
	}
}

// TestManyMemories attaches more memories than the signal handler serves.
func TestManyMemories(t *testing.T) {
	const memories = 4200
	s := openStore(t)
	reserved, err := newEngine(memories*WasmPageSize, memories*WasmPageSize)
	if err != nil {
		t.Fatal(err)
	}
	defer reserved.close()
	limits := 0
	tracker := TrackerPrefetch.Telling(func(error) { limits++ })
	all := make([]*Memory, memories)
	for i := range all {
		all[i], err = Attach(MemoryConfig{Store: s, Tracker: tracker, Base: addrOf(reserved.mem) + uintptr(i)*WasmPageSize, Reserved: WasmPageSize, Size: WasmPageSize})
		if err != nil {
			t.Fatalf("memory %d: %v", i, err)
		}
		defer all[i].Detach()
	}
	for i, m := range all {
		if err := m.Begin(); err != nil {
			t.Fatalf("memory %d: %v", i, err)
		}
		reserved.mem[i*WasmPageSize+3*PageSize] = 1
		if c, err := m.Commit(WasmPageSize / PageSize); err != nil || !slices.Equal(c.Changed, []PageIndex{3}) {
			t.Fatalf("memory %d: changed %v, %v", i, c.Changed, err)
		}
	}
	if limits != memories-4096 {
		t.Errorf("%d memories met the limit, want %d", limits, memories-4096)
	}
}
