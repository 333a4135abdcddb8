package fsmcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

func sourcesOf(sites []protocol.Site) []protocol.Source {
	return slices.DeleteFunc(slices.Clone(protocol.Sources), func(source protocol.Source) bool {
		return !slices.ContainsFunc(sites, func(s protocol.Site) bool { return s.Source == source })
	})
}

// sourceAdvice says how to do without each source.
var sourceAdvice = map[protocol.Source]string{
	protocol.Clock:    "Each replica has its own clock, and replays the log later. Put the time into the entry.",
	protocol.Random:   "Each replica gets other numbers. Generate the value before proposing, and put it into the entry.",
	protocol.MapOrder: "The order of a map differs in each range. Sort its keys first.",
	protocol.TimeZone: "Replicas may run in different time zones. Call UTC on the time.",
}

// twinTrial returns the trial that varies the source of a site in a phase.
func twinTrial(in phase, site protocol.Site, variant int) *trial {
	t := &trial{problem: Nondeterminism, acceptedAs: sourceChecks[site.Source], site: site,
		check: &check{name: site.Source.String(), sides: [2]string{"in the original", "in the twin"},
			reason: sourceAdvice[site.Source]},
		otherSettings: settings{phase: in,
			variation: protocol.Variation{Source: site.Source, Variant: variant, Line: site.Line}}}

	subject := "Apply"
	t.sharesHistory = site.Source != protocol.MapOrder
	switch in {
	case inSnapshots:
		t.otherSettings.endsAtRestore = true
		subject = "the state after Restore"
		t.name = restoreTwinName(site.Source)
		t.base, t.other, t.snapshots = restoreCheck.other, restoreCheck.other, true
	case inConstructor:
		subject = "a value from the constructor reaches a reply or a snapshot, and"
		t.memory = memoryIsIgnored
	}

	t.headline = fmt.Sprintf("%s depends on %v", subject, site.Source)
	if site.Line != "" {
		t.headline += " at " + site.Line
	}
	if site.Via != "" {
		t.headline += " (" + site.Via + ")"
	}
	return t
}

// varySources runs a twin for each source that base has read in a phase.
func (rn *runner) varySources(in phase, s script, base *result) {
	for _, source := range sourcesOf(base.sites[in]) {
		var sites []protocol.Site
		hasKnown := false
		for _, site := range base.sites[in] {
			if site.Source == source && rn.ledger.knows(siteKey(site)) {
				hasKnown = true
			} else if site.Source == source {
				sites = append(sites, site)
			}
		}

		for variant := 1; variant <= source.Variants() && len(sites) > 0 && rn.mayBeginTrial(); variant++ {
			// A line that is already blamed would hide the others. Varying each alone is costly, so mixes do less.
			if !hasKnown {
				hasKnown = rn.varyAll(in, sites, variant, s, base)
			} else if rn.job.isGiven || variant == 1+len(s.entries)%source.Variants() {
				_, _, together := rn.varyTogether(in, source, variant, s, base)
				rn.varyEach(in, sites, variant, s, together)
			}
		}
	}
}

// varyFirst is like varySources for Apply, but tries only the first variant of each source.
func (rn *runner) varyFirst(s script, base *result) {
	for _, source := range sourcesOf(base.sites[inApply]) {
		isSettled := func(site protocol.Site) bool { return site.Source != source || rn.ledger.knows(siteKey(site)) }
		if sites := slices.DeleteFunc(slices.Clone(base.sites[inApply]), isSettled); len(sites) > 0 && rn.mayBeginTrial() {
			rn.varyAll(inApply, sites, 1, s, base)
		}
	}
}

// varyTogether varies a source at all sites at once.
func (rn *runner) varyTogether(in phase, source protocol.Source, variant int, s script, base *result) (
	all *trial, twin *result, found []*finding) {
	all = twinTrial(in, protocol.Site{Source: source}, variant)
	twin = rn.play(s, all.otherSide())
	rn.excuseConstructor(in)
	return all, twin, rn.compare(all, s, base, twin)
}

// varyAll varies the source at all sites at once, and looks for the line to blame if that makes a difference. It
// reports whether it has blamed one.
func (rn *runner) varyAll(in phase, sites []protocol.Site, variant int, s script, base *result) bool {
	all, twin, found := rn.varyTogether(in, sites[0].Source, variant, s, base)

	// A violation is pursued even in a known field, since another line may have been blamed for that.
	if !slices.ContainsFunc(found, isViolation) && len(rn.ledger.unknown(slices.Clone(found))) == 0 {
		return false
	}

	// The twin may have taken another path, with further reads.
	for _, site := range twin.sites[in] {
		if site.Source == all.site.Source {
			sites = appendNew(sites, site)
		}
	}
	if rn.varyEach(in, sites, variant, s, found) {
		return true
	}

	var lines []string
	for _, site := range sites {
		if site.Line != "" {
			lines = appendNew(lines, site.Line)
		}
	}
	if len(lines) > 0 {
		all.headline += " at several of " + listOf(lines)
	}
	rn.examine(all, s, base)
	return false
}

// varyEach varies the source at one site after another. together has the findings for all sites at once. It reports
// whether it has found a violation.
func (rn *runner) varyEach(in phase, sites []protocol.Site, variant int, s script, together []*finding) (blamed bool) {
	// Two reads may cancel out, as when a deadline becomes a time to live and then a deadline again. No replica has
	// only one of them wrong. An earlier violation has ended the comparison, so it rules nothing out.
	isArtifact := func(f *finding) bool {
		return !slices.ContainsFunc(together, func(g *finding) bool {
			return g.area == f.area || isViolation(g) && (g.failure != nil || g.where < f.where)
		})
	}

	for _, site := range sites {
		if len(together) == 0 || site.Line == "" || rn.isDone() || rn.ledger.knows(siteKey(site)) {
			continue
		}

		t := twinTrial(in, site, variant)
		found := rn.compare(t, s, together[0].base, rn.play(s, t.otherSide()))
		rn.pursueAll(slices.DeleteFunc(found, isArtifact))
		rn.excuseConstructor(in)
		blamed = blamed || rn.ledger.knows(siteKey(site))
	}
	return blamed
}

// excuseConstructor keeps the log if lockstepFSM has failed under a variation, as when a certificate has expired.
func (rn *runner) excuseConstructor(in phase) {
	if l := rn.lost.Load(); in == inConstructor && l != nil && l.isConstructor {
		rn.lost.Store(nil)
	}
}

func siteKey(site protocol.Site) string {
	return strings.TrimSpace(site.Source.String() + " " + site.Line)
}

func restoreTwinName(source protocol.Source) string { return source.String() + " in snapshots" }
