package snapshot

import (
	"errors"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// TestBesideIsNice: only background work gets a low priority. If Go has a single CPU, its thread keeps its priority.
func TestBesideIsNice(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	nice := func() int {
		n, err := unix.Getpriority(unix.PRIO_PROCESS, 0) // 20 minus niceness
		if err != nil {
			t.Fatal(err)
		}
		return 20 - n
	}
	before, reason := nice(), errors.New("reason")
	inside, err := inBackground(func() (int, error) { return nice(), reason })
	if inside < backgroundNice || !errors.Is(err, reason) {
		t.Errorf("niceness %d, want %d at least; error %v", inside, backgroundNice, err)
	}
	if after := nice(); after != before {
		t.Errorf("niceness of the caller is %d, was %d", after, before)
	}
	runtime.GOMAXPROCS(1)
	if alone, _ := inBackground(func() (int, error) { return nice(), nil }); alone != before {
		t.Errorf("niceness with one processor is %d, want %d", alone, before)
	}
}

// TestBesideReadsDamage: a read fault in background work is an error and does not crash the process.
func TestBesideReadsDamage(t *testing.T) {
	reason := errors.New("a damaged page")
	if _, err := inBackground(func() (int, error) { panic(&pagetrie.Unreadable{Err: reason}) }); !errors.Is(err, reason) {
		t.Errorf("error %v", err)
	}
}
