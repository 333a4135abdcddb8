package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
)

// saveLog copies a stopped node's log file. The function that it returns puts that copy back.
func (c *cluster) saveLog(i int) (putBack func()) {
	path := filepath.Join(c.cfgs[i].DataDir, datadir.RaftFile)
	older, err := os.ReadFile(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return func() {
		if err := os.WriteFile(path, older, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
}

func TestASingleReplicaWithAnOutdatedLogDoesNotStart(t *testing.T) {
	c, client := startCounting(t, 1, 1, nil)
	c.stop(0)
	putBack := c.saveLog(0)
	c.start(0)
	c.add(client, "counter", 4)
	c.stop(0)
	putBack()

	for range 2 {
		n, err := Start(c.cfgs[0])
		if err == nil {
			t.Fatalf("the node has started, and stops with %v", n.Stop())
		}
		c.want(err.Error(), "", "which was committed", "cluster import ", "--accept lost-writes")
	}
}

func TestAReplicaWithAnOutdatedLogNeitherServesNorVotes(t *testing.T) {
	c, client := startCounting(t, 3, 1, nil)
	c.agree()
	c.eventually("all have joined", func() bool { return !strings.Contains(joiningOf(c), "true") })
	const whole, outdated, behind = 0, 1, 2
	c.stop(behind)
	c.stop(outdated)
	putBack := c.saveLog(outdated)
	c.start(outdated)
	c.add(client, "counter", 5)
	c.agree()
	c.stop(whole)
	c.stop(outdated)
	putBack()

	// The replica knows of its loss after a restart, too.
	c.start(outdated)
	c.stop(outdated)
	c.start(outdated)
	c.start(behind)
	c.eventually("no vote", func() bool { return strings.Contains(c.log.String(), "withheld a vote") })
	_, err := c.nodes[outdated].QueryStale(fsm.Query{Canister: "counter", Method: "get"})
	if err == nil || !strings.Contains(err.Error(), "has lost committed log entries") {
		t.Errorf("a stale query ends with the error %v", err)
	}
	for _, path := range []string{"/v2/json/counter/query/get?consistency=stale", "/v1/states"} {
		err := c.postOnce(c.cfgs[outdated].self().HTTP, path, nil)
		if err == nil || !strings.Contains(err.Error(), "has lost committed log entries") {
			t.Errorf("%s ends with the error %v", path, err)
		}
	}

	c.start(whole)
	c.wantEverywhere(client, "counter", 6)
	c.eventually("the replica has joined", func() bool { return !c.nodes[outdated].Status().Joining })
}
