package raftfolder

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

func twoClusters(a, b, evidence string) error {
	return fmt.Errorf("%s and %s are of two clusters: %s. Name the folders of one cluster", a, b, evidence)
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

// checkIdentity returns an error if two nodes cannot be of one cluster. Raft stores no ID of a cluster.
func checkIdentity(ctx context.Context, a, b *Node) error {
	ours, theirs := a.Members(), b.Members()
	isShared := func(x raft.Server) bool {
		return slices.ContainsFunc(theirs, func(y raft.Server) bool { return x.ID == y.ID })
	}
	if len(ours) > 0 && len(theirs) > 0 && !slices.ContainsFunc(ours, isShared) {
		return twoClusters(a.Dir, b.Dir, "they have no member in common")
	}

	for _, s := range a.Snapshots {
		for _, t := range b.Snapshots {
			if s.Term != t.Term && cmp.Compare(s.Term, t.Term) != cmp.Compare(s.Index, t.Index) {
				return twoClusters(a.Dir, b.Dir, fmt.Sprintf("one has committed entry %d in term %d, and the other "+
					"entry %d in term %d", s.Index, s.Term, t.Index, t.Term))
			}
		}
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
			if err := compareEntries(ctx, a, b, shared); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareEntries checks a range in which both logs have one term.
func compareEntries(ctx context.Context, a, b *Node, s span) error {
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
				return twoClusters(a.Dir, b.Dir,
					fmt.Sprintf("their entries %d of term %d were appended at different times", x.Index, x.Term))
			case isEqual:
			case x.Index == 1 && x.Type != raft.LogCommand: // each node may write its own bootstrap entry
			case haveTimes && x.AppendedAt.Equal(y.AppendedAt) && (isPrecise || isIsolated(ours, theirs)):
				b.Corruptions = append(b.Corruptions, fmt.Sprintf("entry %d has other bytes in %s than in %s, with "+
					"one term and time: a file is damaged, or Apply changes Log.Data", x.Index, b.Log.Path, a.Log.Path))
				return nil
			default:
				return twoClusters(a.Dir, b.Dir, fmt.Sprintf("entry %d of term %d differs", x.Index, x.Term))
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
