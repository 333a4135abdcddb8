package raftfolder

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// Cluster is the folders of some nodes of one Raft group.
type Cluster struct {
	Nodes []*Node
	// History has the entries of all nodes that lead to a snapshot, or to the end of the most recent log.
	// It begins after the last conflict.
	History History
	// Conflicts has one element for each two nodes that have committed different entries.
	Conflicts []*Conflict

	// groups has one number for all nodes that are proven to be of one cluster.
	groups map[*Node]int
	// replaced is for IsReplaced, and backups has the indexes at which Raft.Restore was called.
	replaced map[*Snapshot]bool
	backups  map[uint64]bool
}

// Node is the contents of one folder.
type Node struct {
	// Name is the shortest end of the folder's path that no other node has.
	Name, Dir string
	// Snapshots has the valid snapshots, oldest first.
	Snapshots []*Snapshot
	// Log is nil if the folder has no valid log with entries.
	Log *Log
	// hasEmptyLog is set if it has a valid store without entries.
	hasEmptyLog bool
	// Tail has the entries that follow the newest snapshot without a gap. Superseded counts the further ones, which
	// another leader has replaced.
	Tail       History
	Superseded uint64

	// Corruptions has a sentence for each damaged file. Unread names the other stores and files that were left out.
	Corruptions, Unread []string
	// Doubts has a clause for each file that may be a destroyed log, or that raft may not start from.
	Doubts []string
}

// Newest returns the snapshot from which the node would start, or nil.
func (n *Node) Newest() *Snapshot {
	if len(n.Snapshots) == 0 {
		return nil
	}
	return n.Snapshots[len(n.Snapshots)-1]
}

// Open reads and verifies the folders of nodes. Corruption is no error: the node lists it. progress gets each step.
// Archives are unpacked below scratch, a private folder that the caller removes, also after an error.
func Open(ctx context.Context, dirs []string, scratch string, progress func(step string)) (_ *Cluster, err error) {
	c := &Cluster{groups: map[*Node]int{}, replaced: map[*Snapshot]bool{}, backups: map[uint64]bool{}}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()

	for i, name := range namesOf(dirs) {
		n := &Node{Name: name, Dir: dirs[i]}
		c.Nodes = append(c.Nodes, n)
		if err := n.read(ctx, scratch, progress); err != nil {
			return nil, err
		}
		if err := n.checkNoBackup(); err != nil && len(dirs) > 1 {
			return nil, err
		}
	}

	for i, b := range c.Nodes {
		c.groups[b] = i
		for _, a := range c.Nodes[:i] {
			if sharesFiles(a, b) {
				return nil, fmt.Errorf("%s and %s are the same node: name each node once", a.Dir, b.Dir)
			}
			progress(fmt.Sprintf("comparing the logs of %s and %s", a.Name, b.Name))
			if err := cmp.Or(c.compareLogs(ctx, a, b), c.linkRecovered(a, b), c.linkRecovered(b, a)); err != nil {
				return nil, err
			}
		}
	}

	c.findReplaced()
	c.compareTerms()
	c.merge()
	if err := c.checkIdentity(); err != nil {
		return nil, err
	}

	for _, n := range c.Nodes {
		c.findTail(n)
		if err := n.checkStart(); err != nil {
			return nil, err
		}
	}
	c.dropDisputed()
	return c, c.findBackups()
}

// Close releases the locks of the logs.
func (c *Cluster) Close() {
	for _, n := range c.Nodes {
		n.Log.close()
	}
}

// Snapshots returns the valid snapshots of all nodes, oldest first.
func (c *Cluster) Snapshots() (all []*Snapshot) {
	for _, n := range c.Nodes {
		all = append(all, n.Snapshots...)
	}
	slices.SortStableFunc(all, compareSnapshots)
	return all
}

func namesOf(dirs []string) []string {
	const maxDepth = 8
	for depth := 1; depth <= maxDepth; depth++ {
		var names []string
		for _, dir := range dirs {
			if absolute, err := filepath.Abs(dir); err == nil {
				dir = absolute
			}
			parts := strings.Split(dir, string(filepath.Separator))
			if name := filepath.Join(parts[max(0, len(parts)-depth):]...); !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
		if len(names) == len(dirs) {
			return names
		}
	}
	return dirs
}

// sharesFiles reports whether two folders lead to one store. A node would always agree with itself.
func sharesFiles(a, b *Node) bool {
	if fsutil.IsSameFile(a.Dir, b.Dir) {
		return true
	}
	if a.Log != nil && b.Log != nil {
		return fsutil.IsSameFile(a.Log.Path, b.Log.Path)
	}
	return a.Newest() != nil && b.Newest() != nil && fsutil.IsSameFile(a.Newest().Dir, b.Newest().Dir)
}

// corruption is the error for a damaged file.
type corruption struct{ path, reason string }

func (c *corruption) Error() string { return c.path + " is damaged: " + c.reason }
