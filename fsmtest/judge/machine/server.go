package machine

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
)

// Setup is what the build knows of the user's package.
type Setup struct {
	// New calls lockstepFSM.
	New func(t *testing.T) any
	// Also returns the machine as the type on which its own is defined, whose properties count too. It may be nil.
	Also func(fsm any) any
	// Ignored names the properties that a directive leaves out.
	Ignored []string
	// Getters names the methods of the machine, and of the result of Also, that only return replicated state.
	Getters []string
	// ServerFields has the paths of the fields that a guessed creation may leave nil.
	ServerFields []string
	Rule         image.Rule
	Modules      []sources.Module
}

// server holds the state of a machine's process.
type server struct {
	Setup
	folder string
	// keepsFolders is set if TempDir returns the same folders for each machine. tempDirs counts its calls for the
	// current one.
	keepsFolders bool
	tempDirs     atomic.Int32

	// current is the machine, or nil. snapshot is its open snapshot, and sink is set while that is written.
	current  *instance
	snapshot raft.FSMSnapshot
	sink     atomic.Pointer[sink]
	// snapshotAt is the clock of the last Snapshot.
	snapshotAt time.Time
	// hasSnapshot is set from Snapshot to Release.
	hasSnapshot atomic.Bool
	// early is the state that an entry has captured at once.
	early *protocol.State

	mu        sync.Mutex
	responses *gob.Encoder
}

// maxStack ends an endless recursion before it reaches the limit of memory.
const maxStack = 256 << 20

// Images are garbage as soon as they are sent. So the collector runs seldom, until half of the process's memory is used.
const gcPercent, softLimit = 800, 2 << 30

// largeGCPercent is Go's default. A real state may fill much of the host's memory.
const largeGCPercent = 100

// Serve answers the judge's requests until it closes the stream. In a run without a judge, it skips the test.
func Serve(t *testing.T, setup Setup) {
	folder := os.Getenv(protocol.FolderVariable)
	if folder == "" {
		t.Skip("only cluster fuzz runs this test")
	}
	debug.SetMaxStack(maxStack)
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(softLimit)
	sources.Configure(setup.Modules)

	// The judge empties the folder between machines. What TestMain has created lies outside of it, and stays.
	t.Setenv("TMPDIR", folder)
	t.Setenv("GOTMPDIR", folder)
	s := &server{Setup: setup, folder: folder, responses: gob.NewEncoder(openStream(protocol.ResponseFD))}
	s.keepsFolders = sources.ReplaceTempDir(s.tempDir)

	requests := gob.NewDecoder(openStream(protocol.RequestFD))
	for {
		r := new(protocol.Request)
		if err := requests.Decode(r); err != nil {
			return
		}
		switch r.Op {
		case protocol.Resume:
			s.sink.Load().resume <- r
		case protocol.Locate:
			s.respond(&protocol.Response{ID: r.ID, Place: locate(allGoroutines(), r.Held)})
		default:
			go s.serve(r)
		}
	}
}

// openStream returns a pipe that waits in Go's poller. A blocking read would keep the only processor from the
// machine's goroutines.
func openStream(fd int) *os.File {
	_ = syscall.SetNonblock(fd, true) // a blocking stream is only slower
	return os.NewFile(uintptr(fd), "judge")
}

// tempDir returns the next folder of the current machine. After a restart, it exists already.
func (s *server) tempDir() string {
	dir := filepath.Join(s.folder, fmt.Sprintf("%03d", s.tempDirs.Add(1)))
	if err := os.MkdirAll(dir, 0o777); err != nil {
		panic(err)
	}
	return dir
}

// followingTime ends a series of entries, so that their sum is never taken for a hang.
const followingTime = 50 * time.Millisecond

// serve carries out a request, and responds however that ends.
func (s *server) serve(r *protocol.Request) {
	out := &protocol.Response{ID: r.ID}
	defer s.respond(out)
	began := time.Now()
	s.attempt(r, out)

	last := out
	for _, e := range r.Following {
		if last.Panic != "" || last.Unreadable != "" || last.ChangesEntry || time.Since(began) > followingTime {
			break
		}
		runtime.Gosched() // as between two requests

		next := *r
		next.Entries, next.Now, next.Key = []protocol.Entry{e}, e.AppendedAt, e.Index
		if r.IsReal && e.AppendedAt.IsZero() { // an old raft has written it
			next.Now = r.Now
		}
		last = &protocol.Response{}
		out.Following = append(out.Following, last)
		s.attempt(&next, last)
	}
}

// attempt makes one call, and notes in out how it has ended.
func (s *server) attempt(r *protocol.Request, out *protocol.Response) {
	hasReturned := false
	defer func() {
		var unset []string
		if r.Op != protocol.Diagnose { // it runs concurrently with any call
			unset = s.current.unsetFields()
		}

		if p := recover(); p != nil {
			out.Unset = unset
			out.Panic, out.Stack = fmt.Sprint("panic: ", p), sources.UserFrames(0)
			out.Function = sources.UserFunction()
			_, out.IsRuntimeError = p.(runtime.Error)
			out.IsNilDereference = p == nilDereference()
			out.IsPermission = isPermission(p)
		} else if !hasReturned {
			out.Panic = "it has ended its goroutine, as t.Fatal does"
			out.IsGoexit = true
		}
	}()

	if err := s.do(r, out); err != nil {
		out.Error = cmp.Or(err.Error(), "an error without a text")
		out.IsPermission = isPermission(err)
	}
	hasReturned = true
}

// isPermission reports whether an error or the value of a panic wraps fs.ErrPermission.
func isPermission(failure any) bool {
	defer func() { _ = recover() }() // Unwrap may panic, as that of a nil *fs.PathError does
	err, _ := failure.(error)
	return errors.Is(err, fs.ErrPermission)
}

// nilDereference returns the value with which the runtime panics at a nil pointer. It has no exported name.
var nilDereference = sync.OnceValue(func() (p any) {
	defer func() { p = recover() }()
	return **new(*int)
})

func (s *server) do(r *protocol.Request, out *protocol.Response) error {
	switch r.Op {
	case protocol.Ready:
		out.Fixtures = sources.Fixtures()
	case protocol.New:
		if r.MaxBytes > 0 {
			debug.SetGCPercent(largeGCPercent)
			debug.SetMemoryLimit(r.MaxBytes / 4 * 3)
		}
		return s.create(r, out)
	case protocol.Close:
		s.current.close()
		s.current, s.snapshot, s.early = nil, nil, nil
	case protocol.Apply, protocol.ApplyBatch:
		s.apply(r, out)
		if r.CallsInvariants && out.Unreadable == "" {
			return s.callInvariants(r, out)
		}
	case protocol.StoreConfiguration:
		return s.storeConfiguration(r, out)
	case protocol.Snapshot:
		return s.takeSnapshot(r, out)
	case protocol.Persist:
		if r.IsReal {
			return s.persistFile(r, out)
		}
		return s.persist(r, out)
	case protocol.Release:
		controlled(r, out, s.snapshot.Release)
		s.hasSnapshot.Store(false)
	case protocol.Restore:
		if r.IsReal {
			return s.restoreFile(r, out)
		}
		return s.restore(r, out)
	case protocol.Overlap:
		return s.overlap(r, out)
	case protocol.Capture:
		defer reportUnreadable(out)
		out.State = s.capture(r)
		out.ChangesEntry = slices.ContainsFunc(s.current.delivered, delivery.isChanged)
	case protocol.Getters:
		defer reportUnreadable(out)
		s.checkResults(r, out)
	case protocol.Diagnose:
		out.Blocked = diagnose(allGoroutines(), s.hasSnapshot.Load())
	case protocol.Invariants:
		return judgeProperties(r, out, s.current.invariants)
	case protocol.AtRest:
		settle()
		return judgeProperties(r, out, s.current.atRest)
	}
	return nil
}

func (s *server) respond(out *protocol.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.responses.Encode(out) // if the judge has gone, Serve ends too
}

// controlled runs a call of the machine with the request's sources, and notes the places that have read them.
func controlled(r *protocol.Request, out *protocol.Response, call func()) {
	leave := sources.Enter(sources.Call{Now: r.Now, Key: r.Key, Variation: r.Variation,
		Constructor: r.Op == protocol.New})
	defer func() { out.Sites = append(out.Sites, leave()...) }()
	call()
}
