package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// interruptedMachine calls interrupt before each round with an update.
type interruptedMachine struct {
	Machine
	interrupt func()
}

func (m interruptedMachine) Apply(entry *raft.Log) any {
	if round, _ := fsm.DecodeRound(entry.Data); len(round.Messages) > 0 && round.Messages[0].Kind == fsm.KindUpdate {
		m.interrupt()
	}
	return m.Machine.Apply(entry)
}

// A process cannot be killed here. So the hints are copied within the round, and put back after an orderly stop.
func TestReplicaNamesTheRoundInWhichItDies(t *testing.T) {
	var hints atomic.Pointer[map[string][]byte]
	var during atomic.Pointer[CrashLoopReport]
	var running atomic.Pointer[Node]
	started := make(chan struct{}, 1)
	c := startCluster(t, 1, func(cfg *Config) {
		cfg.Wrap.Machine = func(m Machine) Machine {
			return interruptedMachine{m, func() {
				<-started
				during.Store(running.Load().Status().CrashLoop)
				files := map[string][]byte{}
				for _, name := range []string{layout.DeathsFile, layout.CommitFile} {
					path := filepath.Join(running.Load().cfg.DataDir, name)
					files[path], _ = os.ReadFile(path)
				}
				hints.Store(&files)
			}}
		}
	})
	resume := func() {
		running.Store(c.nodes[0])
		started <- struct{}{}
	}

	client := c.client()
	c.install(client, "counter")
	resume()
	c.add(client, "counter", 1)
	round := c.nodes[0].Status().Round

	for deaths := 1; deaths <= 2; deaths++ {
		c.stop(0)
		for path, content := range *hints.Swap(nil) {
			if err := os.WriteFile(path, content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		c.start(0)
		resume()
		c.wantEverywhere(client, "counter", 1)

		if isReported := during.Load() != nil; isReported != (deaths == 2) {
			t.Fatalf("after %d deaths, the status has %+v", deaths, during.Load())
		}
	}

	if got, want := fmt.Sprint(*during.Load()), fmt.Sprintf("{%d 2 [counter.add]}", round); got != want {
		t.Errorf("the status had %s, want %s", got, want)
	}
	_, advice, _ := strings.Cut(c.log.String(), "calls=counter.add")
	if _, later, _ := strings.Cut(advice, "memory"); !strings.Contains(later, fmt.Sprint("--to ", round-1)) {
		t.Errorf("the log advises %q, want more memory and then an import", advice)
	}
	if report := c.nodes[0].Status().CrashLoop; report != nil {
		t.Errorf("after the round, the status has %+v", report)
	}
}
