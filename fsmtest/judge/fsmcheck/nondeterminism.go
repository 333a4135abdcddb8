package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/schedule"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// The test binary controls the sources of nondeterminism: the clock, random numbers, map order and the time zone. A
// site is a line that reads a source. A twin is a run that repeats a base run with another variant of one source. If a
// twin differs, this file varies one site at a time to find the line to blame.

// sourcesOf returns the sources that the sites read, in the order of protocol.Sources.
func sourcesOf(sites []protocol.Site) []protocol.Source {
	return slices.DeleteFunc(slices.Clone(protocol.Sources), func(source protocol.Source) bool {
		return !slices.ContainsFunc(sites, func(s protocol.Site) bool { return s.Source == source })
	})
}

// twins runs the twins of one base run.
type twins struct {
	*judge
	// in is the phase whose reads are varied.
	in     session.Phase
	script script
	base   *runResult
}

// varySources runs a twin for each variant of each source that the base run has read.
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
			if !hasKnown {
				hasKnown = t.varyAndBlame(sites, variant)
				continue
			}

			// A line that is already blamed makes every twin differ, and would hide other lines. Varying each site
			// alone finds those, but is costly. So a log that is not a given one does that for only one variant.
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

// varyAllSites runs the twin that varies a source at all its sites at once. It returns the check, the twin and the
// findings.
func (t twins) varyAllSites(source protocol.Source, variant int) (all *check.Check, twin *runResult, found []*finding) {
	all = check.Twin(t.in, protocol.Site{Source: source}, variant)
	twin = t.play(t.script, all.Other)
	t.ignoreConstructorFailure()
	return all, twin, t.compare(all, t.script, t.base, twin)
}

// varyAndBlame varies a source at all sites at once. If that makes a difference, it looks for the line to blame. It
// reports whether it has blamed a line.
func (t twins) varyAndBlame(sites []protocol.Site, variant int) bool {
	all, twin, found := t.varyAllSites(sites[0].Source, variant)

	// A violation is investigated even in a known field, since a different line may have been blamed for that field.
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

	// No single line explains all findings, so the remaining ones are reported for the sites together.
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

// varyEachSite varies a source at one site after another, and reports the findings. together has the findings for all
// sites at once. It returns whether one of the sites is now blamed for a violation.
func (t twins) varyEachSite(sites []protocol.Site, variant int, together []*finding) (blamed bool) {
	// Two reads may cancel out, as when a deadline becomes a time to live and then a deadline again. Varying only one
	// of them shows a difference that no replica can have. So a finding counts only if varying all sites has shown it
	// too, or if an earlier violation has ended that comparison before it got there.
	isArtifact := func(f *finding) bool {
		return !slices.ContainsFunc(together, func(g *finding) bool {
			return g.area == f.area || (isViolation(g) && (g.failure != nil || g.where < f.where))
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

// ignoreConstructorFailure lets the log go on if lockstepFSM has failed under a variation, as when a certificate has
// expired at the varied time.
func (t twins) ignoreConstructorFailure() {
	if t.in == session.InConstructor && t.abandoned.is(startFailed, startDenied) {
		t.clearAbandoned()
	}
}
