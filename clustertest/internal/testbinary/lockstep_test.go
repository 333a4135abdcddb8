package testbinary

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
)

func TestStampFollowsTheSource(t *testing.T) {
	root := testfiles.Write(t, map[string]string{"a/a.go": "", "a/a_test.go": "", "a/testdata/a": "", ".git/index": ""})
	later := time.Now().Add(time.Hour)
	for name, matters := range map[string]bool{"a/b.go": true, "a/embedded.txt": true, "a/b_test.go": false,
		"a/testdata/b": false, ".git/HEAD": false} {
		before := stampSource(root, later)
		if err := os.WriteFile(filepath.Join(root, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if after := stampSource(root, later); after == "" || (after != before) != matters {
			t.Errorf("%s: the stamp %q has become %q", name, before, after)
		}
	}

	// The binary may have the code from before the edit.
	if stamp := stampSource(root, filestamp.Changed(filepath.Join(root, "a/b.go")).Add(-1)); stamp != "" {
		t.Errorf("a source that is newer than the binary has the stamp %q", stamp)
	}
}

func TestParentStartsFirst(t *testing.T) {
	parent, own := startOf(os.Getppid()), startOf(os.Getpid())
	if parent.IsZero() || parent.After(own.Add(filestamp.LongestTick)) || own.After(time.Now()) {
		t.Errorf("the test began at %v, and its parent at %v", own, parent)
	}
	if gone := startOf(-1); !gone.IsZero() {
		t.Errorf("a process that does not exist began at %v", gone)
	}
}
