package replicahooks

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// reporter polls the node and reports its roots, roles, checkpoints and resource use. It reads roots through the client
// API.
type reporter struct {
	config  *ReplicaConfig
	node    *node.Node
	client  *node.Client
	address string // of the node's API
	journal *journal
	emit    func(history.Event)

	raft    *raft.Raft
	opens   int
	next    uint64 // round to ask for
	asked   time.Time
	known   map[string]bool
	folder  watchedFolder // the checkpoint directory
	measure time.Time
}

// Polling intervals and limits.
const (
	pollEvery = 10 * time.Millisecond
	// askEvery is the interval for requesting roots while no round is applied, since an installed checkpoint also
	// brings a new root.
	askEvery     = 100 * time.Millisecond
	measureEvery = 250 * time.Millisecond
	askWithin    = 2 * time.Second
	rootsAtOnce  = 1000
)

func newReporter(n *node.Node, a *Agent) *reporter {
	r := &reporter{config: a.config, node: n, address: n.HTTPAddr(), journal: a.journal, emit: a.out.emit,
		known: map[string]bool{}, folder: watchedFolder{path: filepath.Join(a.config.Dir, layout.CheckpointsDir)}}
	client := a.client
	client.Addresses, client.Timeout = []string{r.address}, askWithin
	r.client, _ = node.NewClient(client) // it cannot fail with a valid address and token
	for _, c := range r.checkpoints() {
		r.known[c] = true
	}
	return r
}

// run reports until ctx ends.
func (r *reporter) run(ctx context.Context) {
	defer r.client.Close()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		r.poll()
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// poll reports the changes since the last poll.
func (r *reporter) poll() {
	size, last, opens := r.journal.size()
	if opens != r.opens {
		if !r.begin() {
			return
		}
		r.opens = opens
	}
	r.watch()
	if r.folder.mayHaveChanged() {
		r.newCheckpoints(last)
	}
	if r.journal.applied.Load() >= r.next || time.Since(r.asked) > askEvery {
		r.asked = time.Now()
		for r.roots() {
		}
	}
	if time.Since(r.measure) > measureEvery {
		r.measure = time.Now()
		r.gauges(size)
		status := r.node.Status()
		for _, method := range status.SlowQueries {
			r.emit(history.BusyNote(r.config.Number, []string{method + history.QuerySuffix}))
		}
		if busy := status.Busy; busy != nil {
			r.emit(history.BusyNote(r.config.Number, busy.Methods))
		}
	}
}

// begin reports the replica's start, with the checkpoint that it restored, if any. It returns false if the node does
// not respond yet.
func (r *reporter) begin() bool {
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	report, err := r.client.Roots(ctx, r.address, 1, 1)
	if err != nil {
		return false
	}
	o := r.config.Options
	e := history.Event{Kind: history.Started, Text: OptionsText(o.Tracker, o.Opt, o.Checkpoint)}
	r.next = 1
	if len(report.Roots) > 0 && report.Roots[0].Round > 0 {
		if m, ok := r.manifest(report.Roots[0].Round); ok {
			e.Index, e.Term, e.Round = m.Index, m.Term, m.Round
			e.Root, _ = pagetrie.ParseHash(report.Roots[0].Root) // a node reports only valid hashes
			r.next = e.Round + 1
		}
	}
	r.journal.started(e)
	return true
}

// OptionsText describes a replica's options for the history.
func OptionsText(tracker, opt string, checkpoint int) string {
	words := []string{}
	for _, w := range []string{tracker, opt} {
		if w != "" {
			words = append(words, w)
		}
	}
	if checkpoint > 0 {
		words = append(words, "checkpoint every "+strconv.Itoa(checkpoint))
	}
	return strings.Join(words, ", ")
}

// watch starts reporting role changes if the node has created a new raft instance since the last call.
func (r *reporter) watch() {
	if now := r.node.Raft(); now != r.raft && now != nil {
		r.raft = now
		r.observe(now)
	}
}

// observe reports the replica's current role, and registers a raft.Observer that reports every change. Raft calls the
// observer at the moment of the change, so the term that it reads belongs to the new role. The observer waits until the
// initial role is reported: in the opposite order, the parent would keep an outdated role until the next election.
func (r *reporter) observe(now *raft.Raft) {
	reported := make(chan struct{})
	defer close(reported)
	now.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if s, ok := o.Data.(raft.RaftState); ok {
			<-reported
			r.role(s, o.Raft.CurrentTerm())
		}
		return false
	}))
	for {
		term, state := now.CurrentTerm(), now.State()
		if now.CurrentTerm() == term {
			r.role(state, term)
			return
		}
	}
}

func (r *reporter) role(s raft.RaftState, term uint64) {
	role := history.Follower
	switch s {
	case raft.Leader:
		role = history.Leader
	case raft.Candidate:
		role = history.Candidate
	case raft.Shutdown:
		return
	}
	r.journal.leads.Store(role == history.Leader)
	r.emit(history.Event{Kind: history.RoleChanged, Role: role, Term: term})
}

// roots reports new roots to the parent. It returns true if there may be more.
func (r *reporter) roots() bool {
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	report, err := r.client.Roots(ctx, r.address, r.next, rootsAtOnce)
	if err != nil {
		return false
	}
	for _, line := range report.Roots {
		root, err := pagetrie.ParseHash(line.Root)
		if err != nil || line.Round < r.next {
			return false
		}
		index, e, logged := r.journal.at(line.Round)
		var m snapshot.Manifest
		installed := false
		if !logged || line.Round > r.next { // a gap: the root may come from a checkpoint
			m, installed = r.manifest(line.Round)
		}
		if installed {
			r.emit(history.Event{Kind: history.Installed, Index: m.Index, Term: m.Term, Round: m.Round, Root: root})
		} else if logged {
			r.emit(history.Event{Kind: history.Applied, Index: index, Term: e.term, Digest: e.digest,
				Round: line.Round, Root: root})
		}
		r.next = line.Round + 1
	}
	return len(report.Roots) == rootsAtOnce
}

// checkpoints lists the checkpoint folders, oldest first.
func (r *reporter) checkpoints() []string {
	paths, err := replay.ListCheckpoints(r.folder.path)
	if err != nil {
		return nil
	}
	return paths
}

// manifest returns the manifest of the newest checkpoint taken at round, or false if there is none.
func (r *reporter) manifest(round uint64) (snapshot.Manifest, bool) {
	paths := r.checkpoints()
	for i := len(paths) - 1; i >= 0; i-- {
		c, err := snapshot.OpenDir(paths[i])
		if err != nil {
			continue
		}
		m := c.Manifest
		if c.Close(); m.Round <= round {
			return m, m.Round == round
		}
	}
	return snapshot.Manifest{}, false
}

// newCheckpoints reports newly published and newly quarantined checkpoints, and triggers any crash fault that waits for
// a new checkpoint. The argument is the log's last index: a checkpoint beyond it counts as installed from the leader.
func (r *reporter) newCheckpoints(last uint64) {
	for _, path := range r.checkpoints() {
		if r.known[path] {
			continue
		}
		c, err := snapshot.OpenDir(path)
		if err != nil {
			r.folder.forget()
			continue
		}
		r.known[path] = true
		r.emit(history.Event{Kind: history.Published, Index: c.Index, Term: c.Term, Round: c.Round, Root: c.Root})
		step := crashPublish
		if c.Index > last {
			step = crashInstall
		}
		c.Close()
		r.journal.faults.reached(step)
	}
	for _, path := range quarantined(r.config.Dir) {
		if r.known[path] {
			continue
		}
		r.known[path] = true
		e := history.Event{Kind: history.CheckpointRefused, Text: "it is corrupt and was quarantined"}
		if parts := strings.Split(filepath.Base(path), "-"); len(parts) > 2 {
			e.Index, _ = strconv.ParseUint(parts[2], 10, 64) // 0 where it is none
		}
		r.emit(e)
	}
}

// quarantined lists the corrupt checkpoints that a node has quarantined, relative to its folder.
func quarantined(dir string) []string {
	corrupted, _ := fs.Glob(os.DirFS(dir), layout.CheckpointsDir+"/"+layout.QuarantinePrefix+"*") // a valid pattern
	return corrupted
}

// ignore suppresses reports about the given checkpoints.
func (r *reporter) ignore(paths []string) {
	for _, path := range paths {
		r.known[path] = true
	}
}

// gauges reports the replica's resource use.
func (r *reporter) gauges(entries uint64) {
	gauge := func(name string, n uint64) { r.emit(history.Event{Kind: history.Gauge, Text: name, Count: n}) }
	gauge("goroutines", uint64(runtime.NumGoroutine()))
	gauge("checkpoints", uint64(len(r.checkpoints())))
	gauge("log-entries", entries)
	if files, err := os.ReadDir("/proc/self/fd"); err == nil {
		gauge("descriptors", uint64(len(files)))
	}
	if text, err := os.ReadFile("/proc/self/statm"); err == nil {
		if words := strings.Fields(string(text)); len(words) > 1 {
			if pages, err := strconv.ParseUint(words[1], 10, 64); err == nil {
				gauge("memory-bytes", pages*uint64(os.Getpagesize()))
			}
		}
	}
	if left, err := fs.Glob(os.DirFS(r.folder.path), layout.TempPrefix+"*"); err == nil { // unfinished checkpoints
		gauge("leftovers", uint64(len(left)))
	}
}
