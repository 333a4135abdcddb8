package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/logstore"
)

// The second quarantine stands for one that is repeated after a crash. A corrupt file has no term to keep.
func TestQuarantineKeepsAReadableTerm(t *testing.T) {
	for _, kind := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		d, err := openDataDir(t.TempDir(), identity{Format: dataFormat, Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatal(err)
		}
		defer d.close()
		path := d.file(raftFile)
		err = errors.Join(createLogWithTerm(path, kind, 7), os.WriteFile(path+".next", []byte("torn"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []uint64{7, 7, 0} {
			if want == 0 {
				zeroLog(t, d.path)
			}
			where, err := d.quarantine(kind)
			_, missing := os.Stat(filepath.Join(where, raftFile))
			if got := readableTerm(path); err != nil || missing != nil || got != want {
				t.Errorf("%s: term %d, want %d; errors %v, %v", kind, got, want, err, missing)
			}
		}
	}
}

// Deleting the log loses the term, also if node.json stays.
func TestEmptiedFolderWaitsForTheTerm(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	c.votersAre(0, 1, 2)
	c.stop(1)
	c.stop(2)
	if err := os.Remove(filepath.Join(c.cfgs[2].DataDir, raftFile)); err != nil {
		t.Fatal(err)
	}
	c.start(2)
	if s := c.nodes[2].Status(); !s.Joining || !strings.Contains(s.TermWait, "2 of the other voters (n1, n2)") {
		t.Errorf("joining %v, waits %q", s.Joining, s.TermWait)
	}
	c.comeBack(1, client)
	c.votersAre(0, 1, 2)
	if s := c.nodes[2].Status(); s.TermWait != "" || s.Term < 2 {
		t.Errorf("term %d, waits %q", s.Term, s.TermWait)
	}
}
