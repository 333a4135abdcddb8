package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

func sourcesOf(sites []protocol.Site) []protocol.Source {
	return slices.DeleteFunc(slices.Clone(protocol.Sources), func(source protocol.Source) bool {
		return !slices.ContainsFunc(sites, func(s protocol.Site) bool { return s.Source == source })
	})
}

// twins repeats a run with another clock, other random numbers or another map order, and finds the line to blame.
type twins struct {
	*judge
	// in is the phase whose reads are varied.
	in     session.Phase
	script script
	base   *runResult
}

// varySources runs a twin for each source that the base run has read.
func (t twins) varySources() {
	for _, source := range sourcesOf(t.base.Sites[t.in]) {
		var sites []protocol.Site
		hasKnown := false
		for _, site := range t.base.Sites[t.in] {
			if site.Source == source {
				sites = append(sites, site)
				hasKnown = hasKnown || t.ledger.knows(siteKey(site))
			}
		}

		for variant := 1; variant <= source.Variants() && t.mayBeginCheck(); variant++ {
			// A line that is already blamed would hide the others. Varying each alone is costly, so mixes do less.
			if !hasKnown {
				hasKnown = t.varyAndBlame(sites, variant)
				continue
			}
			_, _, together := t.varyAllSites(source, variant)
			if t.hasUnreported(together) {
				t.varyAndBlame(sites, variant)
			} else if t.job.source == schedule.Given || variant == 1+len(t.script.Entries)%source.Variants() {
				t.varyEachSite(sites, variant, together)
			}
		}
	}
}

func (t twins) hasUnreported(found []*finding) bool {
	return len(t.ledger.unreported(slices.Clone(found))) > 0
}

// varyFirst is like varySources, but tries only the first variant of each source.
func (t twins) varyFirst() {
	for _, source := range sourcesOf(t.base.Sites[t.in]) {
		isSettled := func(site protocol.Site) bool { return site.Source != source || t.ledger.knows(siteKey(site)) }
		sites := slices.DeleteFunc(slices.Clone(t.base.Sites[t.in]), isSettled)
		if len(sites) > 0 && t.mayBeginCheck() {
			t.varyAndBlame(sites, 1)
		}
	}
}

// varyAllSites varies a source at all sites at once.
func (t twins) varyAllSites(source protocol.Source, variant int) (all *check.Check, twin *runResult, found []*finding) {
	all = check.Twin(t.in, protocol.Site{Source: source}, variant)
	twin = t.play(t.script, all.Other)
	t.ignoreConstructorFailure()
	return all, twin, t.compare(all, t.script, t.base, twin)
}

// varyAndBlame varies the source at all sites at once, and looks for the line to blame if that makes a difference. It
// reports whether it has blamed one.
func (t twins) varyAndBlame(sites []protocol.Site, variant int) bool {
	all, twin, found := t.varyAllSites(sites[0].Source, variant)

	// A violation is investigated even in a known field, since another line may have been blamed for that.
	if !slices.ContainsFunc(found, isViolation) && !t.hasUnreported(found) {
		return false
	}

	// The twin may have taken another path, with further reads.
	for _, site := range twin.Sites[t.in] {
		if site.Source == all.Site.Source {
			sites = ordered.Add(sites, site)
		}
	}
	blamed := t.varyEachSite(sites, variant, found)
	if blamed && (t.isDone() || !t.hasUnreported(found)) {
		return true
	}

	var lines []string
	for _, site := range sites {
		if site.Line != "" {
			lines = ordered.Add(lines, site.Line)
		}
	}
	if len(lines) > 0 {
		all.Headline += " at several of " + listOf(lines)
	}
	t.runCheck(all, t.script, t.base)
	return blamed
}

// varyEachSite varies the source at one site after another. together has the findings for all sites at once. It reports
// whether it has found a violation.
func (t twins) varyEachSite(sites []protocol.Site, variant int, together []*finding) (blamed bool) {
	// Two reads may cancel out, as when a deadline becomes a time to live and then a deadline again. No replica has
	// only one of them wrong. An earlier violation has ended the comparison, so it rules nothing out.
	isArtifact := func(f *finding) bool {
		return !slices.ContainsFunc(together, func(g *finding) bool {
			return g.area == f.area || isViolation(g) && (g.failure != nil || g.where < f.where)
		})
	}

	for _, site := range sites {
		isSettled := t.ledger.knows(siteKey(site)) && !t.hasUnreported(together)
		if len(together) == 0 || site.Line == "" || t.isDone() || isSettled {
			continue
		}

		found := t.findingsOf(check.Twin(t.in, site, variant), t.script, together[0].base)
		t.reportAll(slices.DeleteFunc(found, isArtifact))
		t.ignoreConstructorFailure()
		blamed = blamed || t.ledger.knows(siteKey(site))
	}
	return blamed
}

// ignoreConstructorFailure keeps the log if lockstepFSM has failed under a variation, as when a certificate has expired.
func (t twins) ignoreConstructorFailure() {
	if t.in == session.InConstructor && t.abandoned.is(startFailed, startDenied) {
		t.clearAbandoned()
	}
}
