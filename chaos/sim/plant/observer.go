package plant

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/node"
)

// observer watches a run of plain hashicorp/raft in order to attribute a violation to a known defect. Its rules depend
// on what the replicas involved did or received, not on how the run ended. Its wrappers only observe.
type observer struct {
	mu      sync.Mutex
	nodes   map[int]*replicaState
	blocked map[*pendingAppend]bool
	// term is the newest term that had a leader.
	term            uint64
	corrupted, lost bool
	// leaders maps each term to its leader. written holds the digest of each entry that a current or former leader
	// wrote, to detect two different entries at one position.
	leaders map[uint64]int
	written map[position]history.Digest
	// unsynced is set if checkpoints are renamed before they are synced, hung once a log write has hung.
	unsynced, hung bool
	// conflictingEntries is set once two current or former leaders have written different entries with the same index
	// and term, the sign of HeartbeatTerm.
	conflictingEntries bool
	// deposed is the defect that first made a replica append or apply a deposed leader's entry, or "" for none.
	deposed Defect
	// transfer is when the plan last asked for a transfer of leadership.
	transfer time.Time
}

// position identifies a log entry.
type position struct{ index, term uint64 }

// replicaState holds the observations about one replica.
type replicaState struct {
	// log maps indexes to entry terms. applied is the index of the last applied round.
	log     map[uint64]uint64
	applied uint64
	// wipedLog is log as it was when the replica last lost its disk, at the time wiped.
	wipedLog map[uint64]uint64
	wiped    time.Time
	// refused is set if it has rejected a checkpoint since its last start.
	refused bool
	// at and atTerm are the index and term of the last installed checkpoint. installs counts how often it was installed
	// since the replica last started or wrote an entry. Of these, conflicts counts those where the replica's log
	// contradicted the checkpoint's term, and behind those where its log began after the checkpoint.
	at, atTerm                  uint64
	installs, conflicts, behind int
	store                       *failingLog
	// unread counts the snapshots that it has refused without reading them, since it last wrote an entry.
	unread int
	// refusingSince is when the replica began to refuse all messages because of a leadership transfer. It is zero while
	// the replica accepts them.
	refusingSince time.Time
	// transfer is when the plan requested the leadership transfer that made the replica refuse messages. It is reset to
	// zero when the replica answers one.
	transfer time.Time
	// led is set if it has been leader since its last start.
	led bool
}

// pendingAppend describes a call of AppendPipeline.AppendEntries that has not returned yet.
type pendingAppend struct {
	from, to int
	term     uint64
	since    time.Time
}

// Thresholds at which the observer considers a replica stuck.
const (
	againAndAgain = 3               // repetitions, such as installs of one checkpoint with no write between
	tooLong       = 2 * time.Second // for a pipeline to accept a request, or a leadership transfer to end
)

func newObserver() *observer {
	return &observer{nodes: map[int]*replicaState{}, blocked: map[*pendingAppend]bool{}, leaders: map[uint64]int{},
		written: map[position]history.Digest{}}
}

// bareRaft is bare raft with an observer.
func bareRaft() *sim.Seams { return newObserver().seams() }

// seams returns the seams for plain hashicorp/raft with the observer's wrappers. They turn the conservation checker
// off: only node.Node creates rounds for pending inter-canister calls, so transfers would stay in flight unless a
// client's message follows.
func (w *observer) seams() *sim.Seams {
	return &sim.Seams{Bare: true, Without: []string{"conservation"}, Event: w.event, Causes: w.causes,
		Logs: func(replica int, under raft.LogStore) raft.LogStore {
			w.mu.Lock()
			defer w.mu.Unlock()
			l := &failingLog{LogStore: under}
			w.node(replica).store = l
			return l
		},
		Network: func(replica int, under node.Network) node.Network { return &watchedNetwork{under, w, replica} }}
}

// node returns the state of replica n. The caller must hold mu.
func (w *observer) node(n int) *replicaState {
	if w.nodes[n] == nil {
		w.nodes[n] = &replicaState{log: map[uint64]uint64{}}
	}
	return w.nodes[n]
}

// event observes every recorded event.
func (w *observer) event(e *history.Event) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Kind == history.FaultBegin && strings.Contains(e.Text, " transfer ") {
		w.transfer = time.Now()
	}
	if e.Node == 0 {
		return true
	}
	n := w.node(int(e.Node))
	w.noteDeposed(n, e)
	switch e.Kind {
	case history.RoleChanged:
		if e.Role == history.Leader {
			w.term = max(w.term, e.Term)
			w.leaders[e.Term], n.led = int(e.Node), true
		}
	case history.Returned:
		w.returned(n, e)
	case history.Appended:
		n.refusingSince = time.Time{}
		w.wrote(n, e)
		maps.DeleteFunc(n.log, func(i, _ uint64) bool { return i >= e.Index })
		n.log[e.Index], n.installs, n.unread = e.Term, 0, 0
	case history.Truncated, history.Compacted:
		maps.DeleteFunc(n.log, func(i, _ uint64) bool { return e.Index <= i && i <= e.To })
	case history.Started: // a crash may have lost the log's tail
		maps.DeleteFunc(n.log, func(i, _ uint64) bool { return i > e.To })
		n.applied, n.refused, n.installs, n.led, n.refusingSince = e.Index, false, 0, false, time.Time{}
	case history.Applied:
		n.applied = e.Index
	case history.CheckpointRefused:
		n.refused = true
	case history.Panicked:
		if n.refused {
			act{replica: int(e.Node)}.note()
		}
	case history.Damaged:
		w.lost = w.lost || e.Text == "the disk is new"
		w.corrupted = w.corrupted || strings.HasPrefix(e.Text, "log: ")
		if e.Text == "the disk is new" {
			n.wiped, n.wipedLog, n.log = time.Now(), n.log, map[uint64]uint64{}
		}
	case history.Installed:
		n.installed(e)
	}
	return true
}

// returned inspects the event e, the end of a client call to replica n. It tracks since when n has been refusing calls
// because of a leadership transfer.
func (w *observer) returned(n *replicaState, e *history.Event) {
	switch {
	case e.Outcome == history.OK:
		n.transfer = time.Time{}
	case strings.Contains(e.Text, raft.ErrLeadershipTransferInProgress.Error()):
		n.refusingSince, n.transfer = cmp.Or(n.refusingSince, time.Now()), cmp.Or(n.transfer, w.transfer)
	}
}

// wrote checks an Appended event for the sign of HeartbeatTerm: a former leader keeps writing client messages, in a
// term that it learned from the next leader's heartbeat.
func (w *observer) wrote(n *replicaState, e *history.Event) {
	leader, at := w.leaders[e.Term], position{e.Index, e.Term}
	if leader != int(e.Node) && !n.led {
		return
	}
	if digest, both := w.written[at]; both && digest != e.Digest {
		w.conflictingEntries = true
		act{entry: e.Index}.note() // either of the two writers may be at fault
	}
	w.written[at] = e.Digest
}

// installed checks an installed checkpoint for the signs of known defects.
func (n *replicaState) installed(e *history.Event) {
	if e.Index < n.applied {
		act{replica: int(e.Node)}.note()
		fmt.Fprintln(os.Stderr, shownPrefix+string(StaleInstall))
	}
	if n.at != e.Index || n.atTerm != e.Term || n.installs == 0 {
		n.at, n.atTerm, n.installs, n.conflicts, n.behind = e.Index, e.Term, 0, 0, 0
	}
	n.installs++
	contradicts, reaches, held := false, false, n.log[e.Index] != 0
	for i, term := range n.log { // terms never fall along a log
		contradicts = contradicts || i == e.Index && term != e.Term || i > e.Index && term < e.Term
		reaches = reaches || i > e.Index
	}
	switch {
	case contradicts:
		n.conflicts++
		act{replica: int(e.Node)}.note()
	case reaches && !held:
		n.behind++
		act{replica: int(e.Node)}.note()
	}
	n.applied = e.Index
}

// isLeader reports whether the replica is the most recent leader.
func (w *observer) isLeader(replica int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leaders[w.term] == replica
}

// shouldHang reports whether a replica's log should hang. It returns true only once per run, and only for the leader.
func (w *observer) shouldHang(replica int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hung || w.leaders[w.term] != replica {
		return false
	}
	w.hung = true
	return true
}

// leftUnread notes that a replica has refused a snapshot without reading it.
func (w *observer) leftUnread(replica int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.node(replica).unread++
}

// causes returns the defects that explain a violation.
func (w *observer) causes(v *check.Verdict) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var found []string
	add := func(d Defect) {
		if !slices.Contains(found, string(d)) {
			found = append(found, string(d))
		}
	}
	i := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Checker == v.Leading })
	if v.Judgement != verdict.Violation || i < 0 || v.Findings[i].Violation == nil {
		return nil
	}
	leading := v.Findings[i].Violation
	switch v.Leading {
	case "log-matching", "committed-kept", "root-agreement":
		if w.conflictingEntries && !w.corrupted && !w.lost {
			add(HeartbeatTerm)
		}
	case "apply-order":
		if strings.Contains(leading.Sentence, "was taken back to a checkpoint") {
			add(StaleInstall)
		}
	case "checkpoint-truth":
		if w.unsynced {
			add(UnsyncedSnapshot)
		}
	case "no-panic":
		for _, number := range leading.Nodes {
			if w.node(number).refused && strings.Contains(leading.Sentence, raft.ErrLogNotFound.Error()) {
				if w.unsynced {
					add(UnsyncedSnapshot)
				} else {
					add(BadCheckpoint)
				}
			}
		}
	case "liveness":
		nodes := leading.Nodes
		if len(nodes) == 0 || strings.Contains(leading.Sentence, "again and again") || strings.Contains(leading.Sentence, "no round was applied") {
			nodes = slices.Sorted(maps.Keys(w.nodes))
		}
		for _, number := range nodes {
			w.stallCauses(number, add)
		}
	}
	if len(found) == 0 && w.deposed != "" {
		add(w.deposed)
	}
	if len(found) == 0 && w.corrupted {
		add(corruptedLog)
	}
	if len(found) == 0 && w.lost {
		add(lostDisk)
	}
	return found
}

// stallCauses calls the callback add for each defect that explains why a replica makes no progress. The caller must
// hold mu.
func (w *observer) stallCauses(number int, add func(Defect)) {
	n := w.node(number)
	switch {
	case n.installs >= againAndAgain && n.conflicts >= againAndAgain:
		add(InstallLivelock)
	case n.installs >= againAndAgain && n.behind >= againAndAgain:
		add(InstallWithoutIt)
	}
	if !n.refusingSince.IsZero() && time.Since(n.refusingSince) > tooLong {
		add(TransferWedge)
		act{at: n.transfer}.note()
	}
	if n.unread >= againAndAgain {
		add(UnreadSnapshot)
	}
	if w.hung {
		add(HungStore)
	}
	if n.store != nil && n.store.wedged() {
		add(StoreErrorWedge)
	}
	for s := range w.blocked {
		if (s.to == number || s.from == number) && s.term == w.term && time.Since(s.since) > tooLong {
			add(PipelineWedge)
			act{replica: s.from, at: s.since}.note()
		}
	}
}

// failingLog watches a replica's log for the sign of StoreErrorWedge. Raft caches its last index, and the cache goes
// stale if the first write after a truncation fails.
type failingLog struct {
	raft.LogStore

	mu sync.Mutex
	// cut is set if the last change truncated the tail, and failed if the following write failed. missed counts the
	// entries that raft has since looked up and not found.
	cut, failed bool
	missed      int
}

// DeleteRange implements raft.LogStore.
func (f *failingLog) DeleteRange(low, high uint64) error {
	last, err := f.LastIndex()
	if err != nil {
		return err
	}
	if err := f.LogStore.DeleteRange(low, high); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut = high >= last
	return nil
}

// StoreLogs implements raft.LogStore.
func (f *failingLog) StoreLogs(entries []*raft.Log) error {
	err := f.LogStore.StoreLogs(entries)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = err != nil && (f.cut || f.failed)
	f.cut, f.missed = false, 0
	return err
}

// StoreLog implements raft.LogStore.
func (f *failingLog) StoreLog(e *raft.Log) error { return f.StoreLogs([]*raft.Log{e}) }

// GetLog implements raft.LogStore.
func (f *failingLog) GetLog(index uint64, e *raft.Log) error {
	err := f.LogStore.GetLog(index, e)
	if errors.Is(err, raft.ErrLogNotFound) {
		f.mu.Lock()
		f.missed++
		f.mu.Unlock()
	}
	return err
}

func (f *failingLog) wedged() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.failed && f.missed >= againAndAgain
}

// watchedNetwork records requests that are blocked on entering a pipeline.
type watchedNetwork struct {
	node.Network
	w    *observer
	self int
}

// AppendEntriesPipeline implements raft.Transport.
func (n *watchedNetwork) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	under, err := n.Network.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	p := &watchedPipeline{AppendPipeline: under, n: n}
	_, err = fmt.Sscanf(string(to), "n%d", &p.to)
	return p, err
}

type watchedPipeline struct {
	raft.AppendPipeline
	n  *watchedNetwork
	to int
}

// AppendEntries implements raft.AppendPipeline.
func (p *watchedPipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	s, w := &pendingAppend{p.n.self, p.to, req.Term, time.Now()}, p.n.w
	w.mu.Lock()
	w.blocked[s] = true
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		delete(w.blocked, s)
		w.mu.Unlock()
	}()
	return p.AppendPipeline.AppendEntries(req, resp)
}
