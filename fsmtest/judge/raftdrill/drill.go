package raftdrill

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// MaxComparedBytes is the size of the largest snapshot whose state is compared.
const MaxComparedBytes = 256 << 20

// Options control a drill.
type Options struct {
	// Scratch is the absolute path of a private directory, without links.
	Scratch string
	// Accepted has the findings that are not reported. It may be nil.
	Accepted *accept.Set
	// ShowState lets the result have keys, values, entries, and the texts of the machine's errors.
	ShowState bool
	// Progress gets each step, and often the same step with another index.
	Progress func(step string)
}

// drill is a running call of Run.
type drill struct {
	Options
	Result
	ctx     context.Context
	program *fsmprogram.Program
	cluster *raftfolder.Cluster
	nodes   map[*raftfolder.Node]*Node

	// now is the clock at which states are saved and read. It is after all snapshots were taken, so what one of them
	// has dropped as expired is dropped on both sides.
	now time.Time
	// maxBytes and callTime limit a machine.
	maxBytes int64
	callTime time.Duration
	// fixtures says how test files are initialized.
	fixtures session.Fixtures

	// empty is the state of a new machine, and noisy the places in which two new machines or two restores differ.
	empty *state
	noisy map[string]bool
	// noisyKeys counts, by kind, the keys that only one of two new machines, or of two restores of a snapshot, has.
	noisyKeys map[string]uint64
	// compared has the snapshots that were in a comparison.
	compared map[*raftfolder.Snapshot]bool
	// judgedTo has the highest index at which the replays from two snapshots were compared.
	judgedTo map[[2]*raftfolder.Snapshot]uint64
	// appliedBits has a bit for the index of each command that was applied.
	appliedBits map[uint64]uint64
	// restored has the snapshots that Restore has accepted.
	restored map[*raftfolder.Snapshot]bool
	// comparesMemory is set if neither the nodes nor the machine have snapshots.
	comparesMemory bool
	// tooLarge says why states are not compared, or is "".
	tooLarge string
	evidence evidence

	// states caches small states, of cachedBytes in all.
	states      map[route]*state
	cachedBytes int
	// varied has the routes on which the sources were varied, and nondeterministic the fields that depend on one.
	varied           map[route]bool
	nondeterministic map[fieldKey]bool
	// restoresVaried has the routes on which they were varied for Restore, Snapshot and Persist.
	restoresVaried map[route]bool
	// snapshotSources has the sources that calls without an entry have read.
	snapshotSources []protocol.Source

	// These gather the findings that have one cause.
	divergences  []*divergence
	failures     map[string]*Finding
	bytesWarning *Finding
	timedReply   *timedReply
	// zonedFields has the names of the fields with a warning about the time zone.
	zonedFields []string
}

// Run judges the folders of a cluster. If ctx ends, the result is undecided, and has the violations so far.
func Run(ctx context.Context, program *fsmprogram.Program, cluster *raftfolder.Cluster, o Options) (*Result, error) {
	d := &drill{Options: o, ctx: ctx, program: program, cluster: cluster, nodes: map[*raftfolder.Node]*Node{},
		noisy: map[string]bool{}, restored: map[*raftfolder.Snapshot]bool{}, states: map[route]*state{},
		varied: map[route]bool{}, nondeterministic: map[fieldKey]bool{}, failures: map[string]*Finding{},
		noisyKeys: map[string]uint64{}, compared: map[*raftfolder.Snapshot]bool{}, restoresVaried: map[route]bool{},
		judgedTo: map[[2]*raftfolder.Snapshot]uint64{}, appliedBits: map[uint64]uint64{}}
	d.describeFolders()

	if err := d.judge(); ctx.Err() != nil {
		d.undecided("the drill was interrupted")
	} else if err != nil {
		return nil, err
	}

	d.noteReplaced()
	d.reportDivergences()
	d.reportTimedReply()
	d.weighEvidence()
	d.reportConflicts()

	used, _ := o.Accepted.Split()
	for _, directive := range used {
		d.caveat("//lockstep:accept covers %s", directive.Finding)
	}
	return &d.Result, nil
}

func (d *drill) judge() error {
	for _, step := range []func() error{d.setLimits, d.probeFixtures, d.learnBaseline, d.restartNodes,
		d.judgeDeterminism, d.compareWithinNodes, d.compareNodes, d.compareRestarts} {
		if err := step(); errors.Is(err, errTooLarge) {
			d.undecided("a new machine cannot be read: %s", d.tooLarge)
			return nil
		} else if err != nil {
			return err
		}
	}

	if d.tooLarge != "" && len(d.Nodes) > 1 {
		d.undecided("%s, so only restore and replay were judged, and the nodes were not compared", d.tooLarge)
	} else if d.tooLarge != "" {
		d.caveat("%s, so only restore and replay were judged", d.tooLarge)
	}
	return nil
}

// describeFolders reports all that needs no machine.
func (d *drill) describeFolders() {
	for _, n := range d.cluster.Nodes {
		node := &Node{Name: n.Name, Folder: n.Dir}
		d.nodes[n] = node
		d.Nodes = append(d.Nodes, node)
		for _, s := range n.Snapshots {
			node.Snapshots = append(node.Snapshots, Snapshot{Index: s.Index, Bytes: s.Size})
		}
		for _, text := range n.Corruptions {
			d.Violations = append(d.Violations, &Finding{Problem: Corruption, Summary: text, Nodes: []string{n.Name}})
		}

		for _, doubt := range n.Doubts {
			d.undecided("%s. To judge the snapshots alone, name their folder", doubt)
		}
		if n.Unread != nil {
			d.caveat("not read in %s: %s", n.Name, strings.Join(n.Unread, ", "))
		}
		if d.cluster.MayHaveCommitted(n) {
			d.undecided("the cluster may have split, as after RecoverCluster: a majority of %s's voters have entries "+
				"that a node with other voters has replaced", n.Name)
		} else if n.Superseded > 0 {
			d.caveat("%s's log ends with %d uncommitted entries that another leader has replaced, which were left out",
				n.Name, n.Superseded)
		}
		if n.Log == nil {
			d.caveat("%s has no readable entries in a log of raft-boltdb or raft-wal", n.Name)
			continue
		}
		node.FirstIndex, node.LastIndex = n.Log.First(), n.Log.Last()
	}
}

// setLimits fits the machine's clock and limits to the data.
func (d *drill) setLimits() error {
	var snapshotBytes, logBytes int64
	for _, s := range d.cluster.Snapshots() {
		snapshotBytes = max(snapshotBytes, s.Size)
		if s.Taken.After(d.now) {
			d.now = s.Taken
		}
	}
	for _, n := range d.cluster.Nodes {
		if n.Log != nil {
			logBytes = max(logBytes, n.Log.Bytes)
		}
	}
	if snapshotBytes > MaxComparedBytes {
		d.tooLarge = fmt.Sprintf("a snapshot has over %d MiB", MaxComparedBytes>>20)
	}

	// Decoded state is several times as large as its encoding. The sandbox must end a machine before the kernel does,
	// since that would look like a crash.
	const perSnapshotByte, perLogByte = 16, 4
	d.maxBytes = process.DefaultMaxBytes + perSnapshotByte*snapshotBytes + perLogByte*logBytes
	if host := hostlimit.Memory(); host > 0 {
		d.maxBytes = min(d.maxBytes, host/8*7)
	}
	d.callTime = 90*time.Second + time.Duration((snapshotBytes+logBytes)>>20)*time.Second

	if last := d.cluster.History.Last(); d.now.IsZero() && last > 0 {
		entries, err := d.cluster.History.Read(last, last)
		if err != nil {
			return err
		}
		d.now = entries[0].AppendedAt
	}
	if d.now.IsZero() {
		d.now = time.Now()
	}
	return nil
}

// private returns text from the machine or its data as the end of a sentence, if it may be shown.
func (d *drill) private(text string) string {
	if !d.ShowState || text == "" {
		return ""
	}
	return ": " + display.Shortened(text)
}

// nameOf names a snapshot. Throughout the package, nil stands for the state before the first entry.
func nameOf(s *raftfolder.Snapshot) string {
	if s == nil {
		return "a new machine"
	}
	return fmt.Sprintf("%s's snapshot %d", s.Node.Name, s.Index)
}

func indexOf(s *raftfolder.Snapshot) uint64 {
	if s == nil {
		return 0
	}
	return s.Index
}

// reaches reports whether a replay can begin at a snapshot, and has all entries up to an index.
func (d *drill) reaches(from *raftfolder.Snapshot, index uint64) bool {
	canStart := from == nil || d.isComparable(from)
	return canStart && indexOf(from) <= index && index <= d.reach(from)
}

// reach returns the last index to which a replay from a snapshot can get.
func (d *drill) reach(from *raftfolder.Snapshot) uint64 {
	end := d.cluster.History.Reach(indexOf(from))
	for _, index := range d.evidence.fatal {
		if index > indexOf(from) {
			end = min(end, index-1)
		}
	}
	return end
}

// withNew returns the starts of replays: a new machine, and the snapshots.
func withNew(snapshots []*raftfolder.Snapshot) []*raftfolder.Snapshot {
	return append([]*raftfolder.Snapshot{nil}, snapshots...)
}
