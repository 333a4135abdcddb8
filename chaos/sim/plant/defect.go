package plant

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// Defect names a defect of hashicorp/raft 1.7.3 itself.
type Defect string

// The defects of hashicorp/raft to which Causes attributes violations. Issue returns the upstream issue of those that
// have one.
const (
	InstallLivelock  Defect = "install-livelock"       // a checkpoint is sent again and again to a replica whose log contradicts it
	StoreErrorWedge  Defect = "store-error-wedge"      // a replica accepts no more entries after one failed write that follows a truncation
	StaleInstall     Defect = "stale-install"          // a delayed checkpoint rolls the state machine back
	BadCheckpoint    Defect = "bad-checkpoint-panic"   // startup panics if the newest checkpoint is corrupt and the log is compacted up to it
	PipelineWedge    Defect = "pipeline-wedge"         // a pipeline whose consumer has exited blocks its sender
	InstallWithoutIt Defect = "install-without-end"    // a checkpoint is sent repeatedly to a replica whose log starts after it
	HeartbeatTerm    Defect = "heartbeat-changes-term" // a heartbeat changes the term concurrently with raft's main goroutine: two values for one entry
	ReadPanic        Defect = "read-error-panic"       // an unreadable or corrupt committed entry causes a panic
	TransferWedge    Defect = "transfer-without-end"   // a leader refuses every message, since a transfer of leadership does not end
	HungStore        Defect = "hung-store"             // a leader whose disk hangs stays leader, so nothing more is written
	UnsyncedSnapshot Defect = "unsynced-snapshot"      // a snapshot's folder is renamed before it is synced, and empty after a power failure
	UnreadSnapshot   Defect = "unread-snapshot"        // a refused snapshot is not read, so its sender gets no response; reintroduced, since 1.7.3 reads it

	StaleCommit   Defect = "stale-commit"   // a follower commits its own entries beyond the leader's request
	ForgottenTerm Defect = "forgotten-term" // a replica that has lost its term takes a deposed leader's entries
)

// issues maps defects to their issue numbers in github.com/hashicorp/raft.
var issues = map[Defect]int{BadCheckpoint: 85, HungStore: 503, StoreErrorWedge: 612, HeartbeatTerm: 695, TransferWedge: 696, InstallLivelock: 697,
	UnsyncedSnapshot: 744, UnreadSnapshot: 212}

// Issue returns the defect's issue number in github.com/hashicorp/raft, or 0 if it has none.
func (d Defect) Issue() int { return issues[d] }

// Words returns the defect's name with its issue number, for display.
func (d Defect) Words() string {
	if n := d.Issue(); n > 0 {
		return fmt.Sprintf("%s, hashicorp/raft issue #%d", d, n)
	}
	return string(d)
}

// Known returns the four defects that runs of generated plans are expected to find.
func Known() []Defect { return []Defect{InstallLivelock, StoreErrorWedge, StaleInstall, BadCheckpoint} }

// Causes that are not defects: faults that node.Node survives, but that plain hashicorp/raft does not promise to
// survive.
const (
	corruptedLog Defect = "corrupt log: raft has no checksums"
	lostDisk     Defect = "lost disk: a replica restarted with an empty disk, and voted"
)

// Causes returns the defects that caused the violation in a run of bare raft. It returns nil if there is no violation
// or no known cause.
func Causes(o sim.Outcome) []Defect {
	v := o.Result.Verdict
	if v.Judgement != verdict.Violation {
		return nil
	}
	var causes []Defect
	for _, name := range o.Result.Causes {
		causes = append(causes, Defect(name))
	}
	if causes != nil || v.Leading != "no-panic" {
		return causes
	}
	// The observer died with the process, but it printed its observations.
	for line := range strings.Lines(o.Output) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), shownPrefix); ok {
			return []Defect{Defect(name)}
		}
	}
	if strings.Contains(o.Output, ").processLogs(") {
		return []Defect{ReadPanic}
	}
	return nil
}

// shownPrefix begins the line in which the observer prints a defect as soon as it sees one. Causes reads the line from
// the output if the process then panics.
const shownPrefix = "bare raft: "
