package fsmtest

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// step is one action on a cluster.
type step struct {
	kind   stepKind
	member int           // the member that takes a snapshot or receives the operation
	data   []byte        // the command or client operation
	gap    time.Duration // how long to wait: at most, for a response; exactly, in a wait step
	fault  *plan.Fault   // the same pointer in the steps that begin and end the fault
}

type stepKind uint8

const (
	command   stepKind = iota
	operation          // a client operation, sent to step.member or else to the leader
	snapshot           // step.member takes a snapshot
	wait               // step.gap passes
	inject             // step.fault begins; if Fault.For is set, it also ends within this step
	heal               // step.fault ends
)

// faultDescriptions describes each kind of fault in a scenario in plain words. NODES stands for its replicas.
var faultDescriptions = map[plan.Kind]string{
	plan.Delay:            "messages take longer",
	plan.Loss:             "some messages are lost",
	plan.Duplicate:        "some messages arrive twice",
	plan.Reorder:          "some messages are overtaken",
	plan.SlowLink:         "the links become slow",
	plan.Cut:              "all messages from NODES are lost",
	plan.Partition:        "NODES is cut off",
	plan.Ring:             "each replica reaches its two neighbours only",
	plan.Bridge:           "only one follower reaches all others",
	plan.Swizzle:          "the links of NODES stop one by one, and come back",
	plan.StaleInstall:     "NODES is sent an old snapshot again",
	plan.DuplicateInstall: "snapshots reach NODES twice",
	plan.TruncatedInstall: "snapshots for NODES break off",
	plan.SlowInstall:      "snapshots reach NODES slowly",
	plan.Crash:            "NODES loses its power",
	plan.CrashIn:          "NODES will lose its power in the middle of its work",
	plan.Kill:             "NODES is killed",
	plan.Restart:          "NODES is shut down",
	plan.Rolling:          "the replicas restart one by one, with other sizes of batches",
	plan.Pause:            "NODES is paused",
	plan.Clock:            "the clock of NODES jumps ahead",
	plan.DiskError:        "the disk of NODES fails",
	plan.FsyncError:       "fsync fails on NODES",
	plan.SlowDisk:         "the disk of NODES becomes slow",
	plan.HungDisk:         "the disk of NODES hangs",
	plan.FullDisk:         "the disk of NODES fills up",
	plan.Wipe:             "NODES stops and loses all its data",
	plan.Members:          "NODES ceases to be a voter",
	plan.Transfer:         "the leader transfers its leadership",
}

// describeStep describes a step. A fault is also shown in plan syntax.
func (rn *runner) describeStep(s step) string {
	switch s.kind {
	case snapshot:
		return fmt.Sprintf("(n%d takes a snapshot)", s.member)
	case wait:
		return fmt.Sprintf("(%v pass)", s.gap)
	case inject:
		nodes := "every replica"
		if s.fault.Nodes.Who != plan.All {
			nodes = "n" + s.fault.Nodes.String()
		}
		return fmt.Sprintf("(%s: %s)", strings.ReplaceAll(faultDescriptions[s.fault.Kind], "NODES", nodes), planLine(s.fault))
	case heal:
		return fmt.Sprintf("(end of %s)", planLine(&plan.Fault{Kind: s.fault.Kind, Nodes: s.fault.Nodes}))
	}
	return rn.describe(entry{data: s.data})
}

// planLine returns a fault in plan syntax without its time, which its position among the steps implies.
func planLine(f *plan.Fault) string { return strings.TrimPrefix(f.String(), "at 0s ") }
