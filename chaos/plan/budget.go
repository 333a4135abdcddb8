package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Budget describes the worst that a plan's faults can do to a correct cluster. A plan is "within the budget" if neither
// MayStall nor MayLose is set, so that the cluster must survive it.
type Budget struct {
	// MayStall means that the cluster may make no progress after all faults have ended. MayLose means that it may lose
	// or change acknowledged data, and that replicas may diverge.
	MayStall, MayLose bool
	// Reasons explains why MayStall or MayLose is set, with one sentence for each cause.
	Reasons []string
	// Excused lists the replicas that need not recover, in ascending order.
	Excused []int
}

// Budget computes what a correct cluster must survive. It is conservative.
//
// Faults are grouped into episodes, separated by fault-free periods of at least Time.Window in which replicas repair
// each other. With f = replicas − quorum:
//
//   - Faults that only stop, partition or slow down replicas, or lose unsynced writes, are always within the budget:
//     they end, and all replicas take part in the quiet period.
//   - A replica is harmed when it may have lost acknowledged data. Three faults do this without warning: an abrupt
//     wipe, undetectable loss in a log, and a crash that loses writes on a disk that lies about syncs. They can lose
//     messages in a cluster of any size, because the replica may have completed a message's quorum while other replicas
//     lag.
//   - Careful wipes, member replacements and corruption that a checksum detects also harm a replica, but detectably.
//     They are within the budget as long as the faults of the episode affect at most f replicas in total.
//   - A replica without its log file does not vote until it has caught up. So up to f replicas may lose that file, even
//     while any number of others are stopped or unreachable.
//   - A restore loses the rounds after its backup, which the checks expect.
//   - A replica whose log is corrupted, or whose newest checkpoint is corrupted twice in an episode, need not recover
//     unless it is wiped later. If there are more than f of those, the cluster may stall.
func (p *Plan) Budget() Budget {
	b := budget{plan: p, spare: len(p.Replicas) - Quorum(len(p.Replicas)), broken: map[int]bool{}}
	for _, e := range p.episodes(0) {
		b.episode(e)
	}
	for n := range b.broken {
		b.found.Excused = append(b.found.Excused, n)
	}
	slices.Sort(b.found.Excused)
	if len(b.found.Excused) > b.spare {
		b.stall("replicas %v need not recover, and the others are not a quorum", b.found.Excused)
	}
	return b.found
}

type budget struct {
	plan  *Plan
	spare int
	// broken is the set of replicas whose data the faults may corrupt beyond repair, and which therefore need not
	// recover.
	broken map[int]bool
	found  Budget
}

func (b *budget) lose(format string, args ...any) {
	b.found.MayLose = true
	b.found.Reasons = append(b.found.Reasons, fmt.Sprintf(format, args...))
}

func (b *budget) stall(format string, args ...any) {
	b.found.MayStall = true
	b.found.Reasons = append(b.found.Reasons, fmt.Sprintf(format, args...))
}

// episode is a group of faults that are less than Time.Window apart, so that replicas cannot repair each other in
// between. It holds their indexes in Plan.Faults.
type episode []int

// episodes groups the faults from index from onwards, ignoring background faults.
func (p *Plan) episodes(from int) []episode {
	var order []int
	for i := from; i < len(p.Faults); i++ {
		if !p.Faults[i].Kind.has(background) {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(p.Faults[a].At, p.Faults[b].At) })
	var all []episode
	end := time.Duration(0)
	for _, i := range order {
		f := &p.Faults[i]
		if len(all) == 0 || f.At < end+p.Time.Window || p.Time.Window == 0 {
			if len(all) == 0 {
				all = append(all, nil)
			}
		} else {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], i)
		end = max(end, f.End())
	}
	return all
}

// hit counts the replicas that an episode affects. nodes holds those that its faults name by number. Faults may also
// name replicas by role, such as "leader", which is resolved only at run time. The field "words" is the most replicas
// that one such target covers.
type hit struct {
	nodes map[int]bool
	words int
}

func (h *hit) add(t Target, replicas int) {
	if t.Who != "" {
		h.words = max(h.words, t.Size(replicas))
		return
	}
	if h.nodes == nil {
		h.nodes = map[int]bool{}
	}
	for _, n := range t.Nodes {
		h.nodes[n] = true
	}
}

// count returns the maximum number of distinct replicas affected.
func (h *hit) count(replicas int) int { return min(len(h.nodes)+h.words, replicas) }

func (b *budget) episode(e episode) {
	var harmed, impaired hit
	replicas := len(b.plan.Replicas)
	checkpoints := map[int]int{}
	for _, i := range e {
		f := &b.plan.Faults[i]
		b.markSilentLoss(f, e)
		switch f.Kind {
		case Wipe:
			harmed.add(f.Nodes, replicas)
			for _, n := range f.Nodes.Nodes {
				delete(b.broken, n)
			}
		case CorruptLog:
			harmed.add(f.Nodes, replicas)
			b.breaks(f)
		case CorruptPage: // all its checkpoints may share the file
			harmed.add(f.Nodes, replicas)
			if f.Nodes.Size(replicas) > b.spare {
				b.stall("at %v too few replicas keep their data to repair those that %s hits", f.At, f.Kind)
			}
		case Members:
			if f.Variant() == Replace { // it returns as a voter without data
				harmed.add(f.Nodes, replicas)
			} else {
				impaired.add(f.Nodes, replicas)
			}
		case CorruptCkpt:
			b.checkpoint(f, checkpoints)
		case Ring, Rolling, Bridge:
			impaired.words = replicas
		case Cut:
			impaired.add(f.Nodes, replicas)
			impaired.add(f.To, replicas)
		default:
			impaired.add(f.Nodes, replicas)
		}
	}
	for n := range b.broken {
		harmed.add(Listed(n), replicas)
	}
	b.deletedLogs(e)
	for n := range harmed.nodes {
		delete(impaired.nodes, n)
	}
	if h, all := harmed.count(replicas), harmed.count(replicas)+impaired.count(replicas); h > 0 && all > b.spare {
		b.lose("from %v on, up to %d of %d replicas are impaired at once, and %d of them lose data: at most %d may",
			b.plan.Faults[e[0]].At, min(all, replicas), replicas, h, b.spare)
	}
}

// deletedLogs marks the plan as able to lose data if episode e deletes logs and may leave less than a quorum of voters
// with their data. Replicas affected by membership changes count as lost too.
func (b *budget) deletedLogs(e episode) {
	var lost hit
	replicas, deletes := len(b.plan.Replicas), false
	for _, i := range e {
		if f := &b.plan.Faults[i]; f.Kind == DeleteLog || f.Kind == Members {
			lost.add(f.Nodes, replicas)
			deletes = deletes || f.Kind == DeleteLog
		}
	}
	if n := lost.count(replicas); deletes && n > b.spare {
		b.lose("from %v on, up to %d of %d replicas lose their log or their vote: at most %d may",
			b.plan.Faults[e[0]].At, n, replicas, b.spare)
	}
}

// markSilentLoss records that the plan may lose acknowledged messages if f destroys data without warning, as an abrupt
// wipe does. e is the episode that contains f.
func (b *budget) markSilentLoss(f *Fault, e episode) {
	switch {
	case f.Kind == Wipe && f.Variant() == Abrupt:
		b.lose("at %v replica %s is wiped abruptly: it may be one of the few that have the newest messages", f.At,
			f.Nodes)
	case f.Kind == CorruptLog && (f.Variant() == Truncate || f.Variant() == Stale):
		b.lose("at %v the log of replica %s loses entries in a way that checksums cannot detect", f.At, f.Nodes)
	case f.Kind == LyingDisk:
		for _, i := range e {
			if g := &b.plan.Faults[i]; g.Left() != Kept && overlap(f.Nodes, g.Nodes) {
				b.lose("at %v replica %s loses power while its disk has acknowledged writes that it did not sync", g.At,
					g.Nodes)
			}
		}
	}
}

// overlap reports whether two targets can have a replica in common.
func overlap(a, b Target) bool {
	if a.Who != "" || b.Who != "" {
		return true
	}
	return slices.ContainsFunc(a.Nodes, func(n int) bool { return slices.Contains(b.Nodes, n) })
}

// checkpoint counts a checkpoint corruption against each replica that f may hit. A replica that is hit twice in one
// episode need not recover.
func (b *budget) checkpoint(f *Fault, counts map[int]int) {
	nodes := f.Nodes.Nodes
	if f.Nodes.Who != "" { // it may be any replica
		for n := range b.plan.Replicas {
			nodes = append(nodes, n+1)
		}
	}
	for _, n := range nodes {
		if counts[n]++; counts[n] > 1 {
			b.breaks(f)
		}
	}
}

// breaks records that the replicas that f targets need not recover. If f names them by role, it marks the plan as able
// to stall instead.
func (b *budget) breaks(f *Fault) {
	if f.Nodes.Who != "" {
		b.stall("at %v %s breaks replicas that are chosen at run time: list their numbers", f.At, f.Kind)
		return
	}
	for _, n := range f.Nodes.Nodes {
		b.broken[n] = true
	}
}
