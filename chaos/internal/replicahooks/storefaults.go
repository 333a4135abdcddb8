package replicahooks

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/bitrot"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// The parent sends one command per line of standard input. N identifies the fault, for "end".
//
//	N JSON                  a plan.Fault of the disk, or a crash-in
//	N transfer REPLICA      a leader hands its leadership to a replica, or to any one if none is named
//	N corrupt-page SEED     one attempt to change a mapped page
//	N lie                   an injected bug: the argument of the next put is changed
//	N end
const (
	opAppend   = "append"
	opTruncate = "truncate"
	opVote     = "vote"
	opRead     = "read"

	crashAppend  = "append"
	crashVote    = "vote"
	crashCompact = "compact"
	crashPublish = "publish"
	crashInstall = "install"
	crashRestore = "restore"

	lie = "lie"
)

// storeFaults holds the active disk faults of this replica.
type storeFaults struct {
	dir  string
	emit func(history.Event)
	// transfer transfers leadership to the named replica, or to any replica if the name is empty.
	transfer func(to string) error
	// pageGate wraps the newest state machine.
	pageGate atomic.Pointer[bitrot.Gate]

	mu     sync.Mutex
	change *sync.Cond
	faults map[int]*storeFault
	// descriptors is the usual limit on open files while a fault has lowered it, and otherwise 0.
	descriptors uint64
	lied        bool // a "lie" fault has taken effect; further ones are ignored
}

// storeFault is one fault command from the parent.
type storeFault struct {
	plan.Fault // After and Bytes count down
	struck     uint64
}

func newStoreFaults(dir string, emit func(history.Event)) *storeFaults {
	f := &storeFaults{dir: dir, emit: emit, faults: map[int]*storeFault{}}
	f.change = sync.NewCond(&f.mu)
	return f
}

// listen executes commands until the input ends.
func (f *storeFaults) listen(in io.Reader) {
	for lines := bufio.NewScanner(in); lines.Scan(); {
		if err := f.execute(strings.Fields(lines.Text())); err != nil {
			fmt.Fprintf(os.Stderr, "command %q: %v\n", lines.Text(), err)
		}
	}
}

var errCommand = errors.New("not a command")

func (f *storeFaults) execute(words []string) error {
	if len(words) < 2 {
		return errCommand
	}
	id, err := strconv.Atoi(words[0])
	if err != nil {
		return errCommand
	}
	switch words[1] {
	case "end":
		f.end(id)
		return nil
	case "corrupt-page":
		seed, err := strconv.ParseUint(strings.Join(words[2:], ""), 10, 64)
		if err != nil {
			return errCommand
		}
		go f.corruptPage(id, seed) // an audit may take long, and other commands must not wait
		return nil
	case "transfer":
		go f.handOver(id, strings.Join(words[2:], ""))
		return nil
	}
	fault := &storeFault{Kind: lie}
	if words[1] != lie {
		if err := json.Unmarshal([]byte(words[1]), &fault.Fault); err != nil {
			return err
		}
	}
	if fault.Kind == plan.FullDisk {
		if err := f.limit(uint64(fault.Bytes)); err != nil {
			return err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if fault.Op == plan.OpOpen && f.descriptors == 0 {
		if f.descriptors, err = exhaust(fault.After); err != nil {
			return err
		}
	}
	if fault.Kind != lie || !f.lied {
		f.faults[id] = fault
	}
	return nil
}

// handOver transfers leadership and, on success, tells the parent that fault id had an effect. It blocks until raft
// responds, which takes at most an election timeout.
func (f *storeFaults) handOver(id int, to string) {
	if err := f.transfer(to); err != nil {
		fmt.Fprintf(os.Stderr, "transfer leadership: %v\n", err)
		return
	}
	f.emit(history.Event{Kind: history.Note, Fault: uint32(id), Text: StruckNote})
}

// end removes a fault.
func (f *storeFaults) end(id int) {
	f.mu.Lock()
	fault := f.faults[id]
	delete(f.faults, id)
	f.change.Broadcast()
	if fault != nil && fault.Op == plan.OpOpen && f.descriptors != 0 {
		_, _ = setLimit(syscall.RLIMIT_NOFILE, f.descriptors) // restoring the limit is always permitted
		f.descriptors = 0
	}
	f.mu.Unlock()
	if fault == nil {
		return
	}
	if fault.Kind == plan.FullDisk {
		_, _ = setLimit(syscall.RLIMIT_FSIZE, ^uint64(0)) // restoring the limit is always permitted
	}
}

// strike counts an operation that the fault affected, and notifies the parent of the first and of every 64th. The first
// is reported immediately, since the process may be about to exit.
func (f *storeFaults) strike(id int, fault *storeFault) {
	fault.struck++
	if fault.struck == 1 || fault.struck%64 == 0 {
		f.emit(history.Event{Kind: history.Note, Fault: uint32(id), Text: StruckNote})
	}
}

// StruckNote is the text of the Note event that tells the parent that a fault has had an effect.
const StruckNote = "struck"

// before applies the active faults before a disk operation. It may delay or block the operation, or return the error
// that it must fail with.
func (f *storeFaults) before(op string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, fault := range f.faults {
		switch {
		case fault.Kind == plan.SlowDisk:
			f.strike(id, fault)
			f.mu.Unlock()
			time.Sleep(fault.Delay + fault.Jitter/2)
			f.mu.Lock()
		case fault.Kind == plan.HungDisk:
			f.strike(id, fault)
			for f.faults[id] != nil {
				f.change.Wait()
			}
		case fault.Kind == plan.DiskError && string(fault.Op) == op && fault.due():
			f.strike(id, fault)
			return fmt.Errorf("%s: %w", op, syscall.EIO)
		case fault.Kind == plan.FsyncError && op == opAppend && fault.Mode == plan.Dropped && fault.due():
			f.strike(id, fault)
			return fmt.Errorf("sync: %w", syscall.EIO)
		}
	}
	return nil
}

// after is called after a successful disk operation. It returns an injected sync error, if one is due.
func (f *storeFaults) after(op string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, fault := range f.faults {
		if fault.Kind == plan.FsyncError && op == opAppend && fault.Mode != plan.Dropped && fault.due() {
			f.strike(id, fault)
			return fmt.Errorf("sync: %w", syscall.EIO)
		}
	}
	return nil
}

// due reports whether the fault applies to the current operation. The first s.After operations are spared. After those,
// the fault applies once or, in mode "always", every time.
func (s *storeFault) due() bool {
	if s.After > 0 {
		s.After--
		return false
	}
	return s.Mode == plan.Always || s.struck == 0
}

// room subtracts the size of a log append from the free space of each active full-disk fault, and returns ENOSPC if
// there is not enough. The file size limit (RLIMIT_FSIZE) alone would take effect late, because the log file has unused
// space inside.
func (f *storeFaults) room(bytes int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, fault := range f.faults {
		if fault.Kind != plan.FullDisk {
			continue
		}
		if fault.Bytes -= bytes; fault.Bytes < 0 {
			f.strike(id, fault)
			return fmt.Errorf("append %d bytes: %w", bytes, syscall.ENOSPC)
		}
	}
	return nil
}

// full converts EFBIG from the file size limit to ENOSPC.
func (f *storeFaults) full(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, fault := range f.faults {
		if fault.Kind == plan.FullDisk && errors.Is(err, syscall.EFBIG) {
			f.strike(id, fault)
			return fmt.Errorf("%w (%w)", syscall.ENOSPC, err)
		}
	}
	return err
}

// limit caps the size of every file at the log's current size plus bytes.
func (f *storeFaults) limit(bytes uint64) error {
	info, err := os.Stat(filepath.Join(f.dir, layout.LogFile))
	if err != nil {
		return err
	}
	_, err = setLimit(syscall.RLIMIT_FSIZE, uint64(info.Size())+bytes)
	return err
}

// setLimit sets the soft limit of a resource, and returns the old one.
func setLimit(resource int, limit uint64) (old uint64, err error) {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(resource, &l); err != nil {
		return 0, err
	}
	old, l.Cur = l.Cur, min(limit, l.Max)
	return old, syscall.Setrlimit(resource, &l)
}

// reached is called at each step at which a crash can be injected. It kills this process if a crash fault is due at
// that step.
func (f *storeFaults) reached(step string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, fault := range f.faults {
		if fault.Kind == plan.CrashIn && string(fault.Mode) == step && fault.due() {
			f.strike(id, fault)
			_ = syscall.Kill(syscall.Getpid(), syscall.SIGKILL)
			select {} // the signal ends every thread; this one must not go a step further
		}
	}
}

// wants reports whether a fault of this kind is active.
func (f *storeFaults) wants(what plan.Kind) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, fault := range f.faults {
		if fault.Kind == what {
			return true
		}
	}
	return false
}

func (f *storeFaults) done(what plan.Kind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lied = f.lied || what == lie
	for id, fault := range f.faults {
		if fault.Kind == what {
			delete(f.faults, id)
		}
	}
}
