package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
)

// Deleting the log loses the term, also if node.json stays.
func TestEmptiedFolderWaitsForTheTerm(t *testing.T) {
	t.Parallel()
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	c.votersAre(0, 1, 2)
	c.stop(1)
	c.stop(2)
	if err := os.Remove(filepath.Join(c.cfgs[2].DataDir, datadir.RaftFile)); err != nil {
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
