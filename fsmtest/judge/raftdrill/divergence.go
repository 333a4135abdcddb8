package raftdrill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// mismatch is a field that differs at an index, between the replays from two snapshots.
type mismatch struct {
	*field
	from, target *raftfolder.Snapshot
	index        uint64
	// writer has the last entry that changed it, among those that were searched. Both may be nil.
	writer, searched *Range
	// ahead is a later index whose state the target has, or 0.
	ahead uint64
	// isZoned is set if the field depends on the local time zone, though not provably in these places.
	isZoned bool
	// isRestart is set if it was found between the restarts of two nodes.
	isRestart bool
}

// warningReasons words the facts for which a divergence is only a warning.
var warningReasons = map[policy.Fact]string{
	policy.Transient:   "later entries remove that. Persist may read live state, or the state differed for a time",
	policy.NamesMember: "it names a member, and no entry was seen to write it. A snapshot may name its writer",
	policy.OnlyFromNew: "only from a new machine, and no entry was seen to write it. It may be a setting of the server",
}

// divergence gathers the mismatches of one field in all comparisons.
type divergence struct {
	name, accept string
	// mitigation is the fact that makes it a warning, or "" for a violation.
	mitigation policy.Fact
	details    []string
	// pairs has the nodes of each comparison.
	pairs            [][]string
	writer, searched *Range
	// live names a snapshot that seems to hold later entries.
	live    string
	isZoned bool
}

// addMismatch keeps only the text of s, since its examples hold on to whole states.
func (d *drill) addMismatch(s *mismatch, facts policy.Facts) {
	var why policy.Fact
	if policy.Classify(policy.Observation{Subject: policy.DrillDivergence, Facts: facts}) == policy.Warning {
		reasons := []policy.Fact{policy.Transient, policy.NamesMember, policy.OnlyFromNew}
		why = reasons[slices.IndexFunc(reasons, func(f policy.Fact) bool { return facts[f] })]
	}

	i := slices.IndexFunc(d.divergences, func(v *divergence) bool { return v.name == s.name && v.mitigation == why })
	if i < 0 {
		i = len(d.divergences)
		d.divergences = append(d.divergences,
			&divergence{name: s.name, mitigation: why, accept: s.lineIn(accept.Divergence)})
	}

	v := d.divergences[i]
	v.details = slices.Concat(v.details, []string{s.String()}, d.values(s.field))
	v.pairs = append(v.pairs, ordered.Add([]string{cmp.Or(s.from, s.target).Node.Name}, s.target.Node.Name))
	v.isZoned = v.isZoned || s.isZoned
	v.writer = cmp.Or(v.writer, s.writer)
	v.searched = cmp.Or(v.searched, s.searched)
	if s.ahead != 0 && v.live == "" {
		v.live = fmt.Sprintf("%s has the values of index %d", nameOf(s.target), s.ahead)
	}
}

func (s *mismatch) String() string {
	places := display.Count(s.places, "place")
	if s.isMissing {
		places = fmt.Sprintf("%d only in the former, %d only in the latter", s.places-s.onlyAfter, s.onlyAfter)
	}

	// One field may have diverged for another reason on each node.
	if s.writer != nil && s.ahead == 0 {
		places += fmt.Sprintf(", last written by %s", s.writer)
	} else if s.writer == nil && s.searched != nil {
		places += ", with no entry seen to write there"
	}
	if s.isRestart {
		places += ". So the nodes differ after a restart"
	}
	return fmt.Sprintf("%s, against %s: %s", route{from: s.from, to: s.index}, route{from: s.target, to: s.index}, places)
}

// nodes returns the nodes that are in all comparisons that differ. If there are none, it returns those that differ
// from their own replay, and both of each pair that those do not account for.
func (v *divergence) nodes() []string {
	all := slices.Concat(v.pairs...)
	slices.Sort(all)
	all = slices.Compact(all)

	common := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return slices.ContainsFunc(v.pairs, func(pair []string) bool { return !slices.Contains(pair, name) })
	})
	if len(common) > 0 {
		return common
	}

	differsAlone := func(name string) bool {
		return slices.ContainsFunc(v.pairs, func(pair []string) bool { return len(pair) == 1 && pair[0] == name })
	}
	return slices.DeleteFunc(all, func(name string) bool {
		isOpen := func(pair []string) bool {
			return slices.Contains(pair, name) && !slices.ContainsFunc(pair, differsAlone)
		}
		return !differsAlone(name) && !slices.ContainsFunc(v.pairs, isOpen)
	})
}

func (d *drill) reportDivergences() {
	for _, v := range d.divergences {
		f := &Finding{Problem: Divergence, Field: v.name, Nodes: v.nodes(), Details: v.details, Accept: v.accept}
		f.Summary = fmt.Sprintf("%s differs on %s", v.name, strings.Join(f.Nodes, ", "))
		if v.mitigation == "" {
			d.explain(f, v)
			d.Violations = append(d.Violations, f)
		} else {
			f.Summary += ", but " + warningReasons[v.mitigation]
			d.Warnings = append(d.Warnings, f)
		}
	}
}

// explain adds what is known about the origin of a difference.
func (d *drill) explain(f *Finding, v *divergence) {
	if !slices.ContainsFunc(v.pairs, func(pair []string) bool { return len(pair) > 1 }) {
		f.Summary = fmt.Sprintf("%s of %s differs from a replay of the log", v.name, strings.Join(f.Nodes, ", "))
		f.Details = append(f.Details, "no two nodes were seen to differ in it: the server may have run other code or "+
			"settings, or may write outside Apply")
	}

	switch {
	case v.live != "":
		f.Summary += "; " + v.live + ", so Persist may read live state, and a restart applies entries twice"
		if v.writer != nil { // a counter that has diverged reaches any later value too
			f.Details = append(f.Details, fmt.Sprintf("if Persist is correct, %s last wrote it", v.writer))
		}
	case v.writer != nil:
		f.Writer = v.writer
		f.Summary += fmt.Sprintf("; %s last wrote it", v.writer)
	case v.searched != nil:
		f.Summary += fmt.Sprintf("; no entry from %d to %d was seen to write it", v.searched.First, v.searched.Last)
	default:
		f.Summary += "; no log shows which entry wrote it"
	}

	if v.isZoned {
		f.Summary += "; the cause may be that it depends on the local time zone, and the replay ran in UTC"
	}

	if w := f.Writer; d.ShowState && w != nil && w.First == w.Last {
		if entries, err := d.cluster.History.Read(w.First, w.Last); err == nil { // the finding stands without it
			f.Details = append(f.Details, d.describeEntry(w.First, entries[0].Data))
		}
	}
}
