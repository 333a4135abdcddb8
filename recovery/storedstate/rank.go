package storedstate

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
)

// candidate is a state that a folder can provide: a checkpoint, or the end of a stopped replica's log.
type candidate struct {
	position
	folder  string
	cluster clusterID
	// checkpoint is the checkpoint's path, or "" for a log.
	checkpoint string
	// round is the checkpoint's round.
	round uint64
	// unread says why the log cannot be read beyond position, or is nil.
	unread error
}

func (c candidate) isLog() bool { return c.checkpoint == "" }

// name returns the path that a user would name to get this state.
func (c candidate) name() string {
	if c.isLog() || layout.Has(c.folder, layout.MetaFile) {
		return c.folder
	}
	return c.checkpoint
}

// position is the last log entry that a state includes.
type position struct{ term, index uint64 }

// compare orders positions by Raft's rule for the more up-to-date log.
func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.term, o.term), cmp.Compare(p.index, o.index))
}

// clusterID is what a folder records of its cluster. Any part may be unknown, and is then zero.
type clusterID struct {
	name string
	// identity is final. origin is the part of it that a restored replica knows from the start.
	identity, origin link.Identity
	// importedIndex is the log index of the backup that a restored replica began with.
	importedIndex uint64
}

func readClusterID(replica string) clusterID {
	meta := replicadir.ReadMeta(replica)
	id := clusterID{name: meta.Cluster, importedIndex: meta.Imported.Index}
	id.identity = parseIdentity(meta.Identity)
	id.origin = cmp.Or(id.identity.Origin(), parseIdentity(meta.Imported.Origin))
	return id
}

// parseIdentity returns zero for a missing or corrupt identity.
func parseIdentity(text string) (id link.Identity) {
	if id.UnmarshalText([]byte(text)) != nil {
		return link.Identity{}
	}
	return id
}

// matches reports whether c and o agree in all parts that both know.
func (c clusterID) matches(o clusterID) bool {
	return equalOrZero(c.name, o.name) && equalOrZero(c.identity, o.identity) && equalOrZero(c.origin, o.origin)
}

func equalOrZero[T comparable](a, b T) bool {
	var zero T
	return a == b || a == zero || b == zero
}

// rank sorts candidates, the most up to date first, and splits them into those of one cluster and the rest. Positions
// in different clusters are not comparable, so it first chooses the cluster: one with the given name if possible, and
// then the one with the most folders. Candidates of equal position keep their order.
func rank(candidates []candidate, name string) (own, foreign []candidate) {
	slices.SortStableFunc(candidates, func(a, b candidate) int { return b.compare(a.position) })
	var chosen clusterID
	most := 0
	for _, c := range candidates {
		folders := map[string]bool{}
		for _, other := range candidates {
			if other.index > 0 && other.cluster.matches(c.cluster) {
				folders[other.folder] = true
			}
		}
		weight := len(folders)
		if name != "" && c.cluster.name == name {
			weight += len(candidates)
		}
		if c.index > 0 && weight > most {
			chosen, most = c.cluster, weight
		}
	}
	for _, c := range candidates {
		if c.cluster.matches(chosen) {
			// A folder without an identity matches every cluster, so the first identity among the rest decides.
			chosen = clusterID{name: cmp.Or(chosen.name, c.cluster.name),
				identity: cmp.Or(chosen.identity, c.cluster.identity), origin: cmp.Or(chosen.origin, c.cluster.origin)}
			own = append(own, c)
		} else {
			foreign = append(foreign, c)
		}
	}
	return own, foreign
}
