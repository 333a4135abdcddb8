package raftfolder

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// Conflict describes two nodes that have committed different entries at one index.
type Conflict struct {
	A, B *Node
	// Evidence is a clause about the first such entry, and last is the highest such index.
	Evidence string
	last     uint64
	// isHarmless is set if it proves only that strangers are strangers, and no divergence of members.
	isHarmless bool
}

// Last returns the highest index at which the nodes conflict.
func (c *Conflict) Last() uint64 { return c.last }

// IsOverwritten reports whether an installed snapshot has since replaced either state, as a gap in its log shows.
func (c *Conflict) IsOverwritten() bool {
	hasGap := func(l *Log) bool { return l != nil && l.First() <= c.last && l.Reach(c.last) < l.Last() }
	return hasGap(c.A.Log) || hasGap(c.B.Log)
}

func (c *Cluster) addConflict(found Conflict) {
	for _, known := range c.Conflicts {
		isPair := known.A == found.A && known.B == found.B || known.A == found.B && known.B == found.A
		if isPair && known.isHarmless == found.isHarmless {
			known.last = max(known.last, found.last)
			return
		}
	}
	c.Conflicts = append(c.Conflicts, &found)
}

// checkIdentity returns an error if two nodes conflict, and nothing links them. Raft stores no ID of a cluster.
func (c *Cluster) checkIdentity() error {
	for _, x := range c.Conflicts {
		if c.groups[x.A] != c.groups[x.B] {
			return twoClusters(x.A.Dir, x.B.Dir, x.Evidence)
		}
	}
	c.Conflicts = slices.DeleteFunc(c.Conflicts, func(x *Conflict) bool { return x.isHarmless })
	return nil
}

// link records that two nodes are of one cluster.
func (c *Cluster) link(a, b *Node) {
	merged := c.groups[a]
	for n, group := range c.groups {
		if group == merged {
			c.groups[n] = c.groups[b]
		}
	}
}

func twoClusters(a, b, evidence string) error {
	return fmt.Errorf("%s and %s are of two clusters: %s. Name the folders of one cluster. If they were one, it "+
		"has split after RecoverCluster", a, b, evidence)
}

// Members returns the servers of all configurations that the node has, with repetitions.
func (n *Node) Members() (all []raft.Server) {
	for _, s := range n.Snapshots {
		all = append(all, s.Configuration.Servers...)
	}
	if n.Log != nil {
		all = append(all, n.Log.members...)
	}
	return all
}

// compareTerms finds the conflicts between snapshots.
func (c *Cluster) compareTerms() {
	all := slices.DeleteFunc(c.Snapshots(), func(s *Snapshot) bool { return c.replaced[s] && s != s.Node.Newest() })
	for i, t := range all {
		for _, s := range all[:i] {
			if s.Node != t.Node && s.contradicts(t) && !s.yieldsTo(t) {
				c.addConflict(Conflict{A: s.Node, B: t.Node, last: s.Index, isHarmless: c.replaced[s] || c.replaced[t],
					Evidence: fmt.Sprintf("one has committed entry %d in term %d, and the other entry %d in term %d",
						s.Index, s.Term, t.Index, t.Term)})
			}
		}
	}
}

// compareLogs finds the conflicts and the shared entries of two nodes. It refuses nodes without a common member.
func (c *Cluster) compareLogs(ctx context.Context, a, b *Node) error {
	ours, theirs := a.Members(), b.Members()
	isShared := func(x raft.Server) bool {
		return slices.ContainsFunc(theirs, func(y raft.Server) bool { return x.ID == y.ID })
	}
	if len(ours) > 0 && len(theirs) > 0 && !slices.ContainsFunc(ours, isShared) {
		return twoClusters(a.Dir, b.Dir, "they have no member in common")
	}

	if a.Log == nil || b.Log == nil {
		return nil
	}
	for _, s := range a.Log.History {
		for _, t := range b.Log.overlapping(s) {
			if s.term != t.term {
				continue
			}
			shared := span{first: max(s.first, t.first), last: min(s.last, t.last)}
			if err := c.compareEntries(ctx, a, b, shared); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareEntries checks a range in which both logs have one term.
func (c *Cluster) compareEntries(ctx context.Context, a, b *Node, s span) error {
	for next := s.first; next <= s.last; {
		ours, errOurs := a.Log.Read(next, s.last)
		theirs, errTheirs := b.Log.Read(next, s.last)
		if err := cmp.Or(ctx.Err(), errOurs, errTheirs); err != nil {
			return err
		}

		for i := range min(len(ours), len(theirs)) {
			x, y := &ours[i], &theirs[i]
			next++
			isEqual := x.Type == y.Type && bytes.Equal(x.Data, y.Data) && bytes.Equal(x.Extensions, y.Extensions)
			haveTimes := !x.AppendedAt.IsZero() && !y.AppendedAt.IsZero() // an old raft drops them

			// Two leaders may append in the same second, but not in the same nanosecond.
			isPrecise := x.AppendedAt.Nanosecond() != 0

			switch {
			case x.Type == raft.LogCommand && haveTimes && !x.AppendedAt.Equal(y.AppendedAt):
				c.addConflict(Conflict{A: a, B: b, last: x.Index, isHarmless: isEqual,
					Evidence: fmt.Sprintf("their entries %d of term %d were appended at different times",
						x.Index, x.Term)})
			case isEqual && isPrecise && x.AppendedAt.Equal(y.AppendedAt):
				c.link(a, b)
			case isEqual:
			case x.Index == 1 && x.Type != raft.LogCommand: // each node may write its own bootstrap entry
			case haveTimes && x.AppendedAt.Equal(y.AppendedAt) && (isPrecise || isIsolated(ours, theirs)):
				b.Corruptions = append(b.Corruptions, fmt.Sprintf("entry %d has other bytes in %s than in %s, with "+
					"one term and time: a file is damaged, or Apply changes Log.Data", x.Index, b.Log.Path, a.Log.Path))
				return nil
			default:
				c.addConflict(Conflict{A: a, B: b, last: x.Index,
					Evidence: fmt.Sprintf("entry %d of term %d differs", x.Index, x.Term)})
			}
		}
	}
	return nil
}

// isIsolated reports whether most entries of two chunks have the same data.
func isIsolated(ours, theirs []raft.Log) bool {
	n, equal := min(len(ours), len(theirs)), 0
	for i := range n {
		if bytes.Equal(ours[i].Data, theirs[i].Data) {
			equal++
		}
	}
	return 2*equal > n
}
