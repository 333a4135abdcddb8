package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/schedule"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

func sourcesOf(sites []protocol.Site) []protocol.Source {
	return slices.DeleteFunc(slices.Clone(protocol.Sources), func(source protocol.Source) bool {
		return !slices.ContainsFunc(sites, func(s protocol.Site) bool { return s.Source == source })
	})
}

// varySources runs a twin for each source that base has read in a phase.
func (j *judge) varySources(in session.Phase, s script, base *result) {
	for _, source := range sourcesOf(base.Sites[in]) {
		var sites []protocol.Site
		hasKnown := false
		for _, site := range base.Sites[in] {
			if site.Source == source {
				sites = append(sites, site)
				hasKnown = hasKnown || j.ledger.knows(siteKey(site))
			}
		}

		for variant := 1; variant <= source.Variants() && j.mayBeginCheck(); variant++ {
			// A line that is already blamed would hide the others. Varying each alone is costly, so mixes do less.
			if !hasKnown {
				hasKnown = j.varyAll(in, sites, variant, s, base)
				continue
			}
			_, _, together := j.varyTogether(in, source, variant, s, base)
			if j.hasUnknown(together) {
				j.varyAll(in, sites, variant, s, base)
			} else if j.job.source == schedule.Given || variant == 1+len(s.Entries)%source.Variants() {
				j.varyEach(in, sites, variant, s, together)
			}
		}
	}
}

func (j *judge) hasUnknown(found []*finding) bool {
	return len(j.ledger.unknown(slices.Clone(found))) > 0
}

// varyFirst is like varySources for Apply, but tries only the first variant of each source.
func (j *judge) varyFirst(s script, base *result) {
	for _, source := range sourcesOf(base.Sites[session.InApply]) {
		isSettled := func(site protocol.Site) bool { return site.Source != source || j.ledger.knows(siteKey(site)) }
		sites := slices.DeleteFunc(slices.Clone(base.Sites[session.InApply]), isSettled)
		if len(sites) > 0 && j.mayBeginCheck() {
			j.varyAll(session.InApply, sites, 1, s, base)
		}
	}
}

// varyTogether varies a source at all sites at once.
func (j *judge) varyTogether(in session.Phase, source protocol.Source, variant int, s script, base *result) (
	all *check.Check, twin *result, found []*finding) {
	all = check.Twin(in, protocol.Site{Source: source}, variant)
	twin = j.play(s, all.Other)
	j.excuseConstructor(in)
	return all, twin, j.compare(all, s, base, twin)
}

// varyAll varies the source at all sites at once, and looks for the line to blame if that makes a difference. It
// reports whether it has blamed one.
func (j *judge) varyAll(in session.Phase, sites []protocol.Site, variant int, s script, base *result) bool {
	all, twin, found := j.varyTogether(in, sites[0].Source, variant, s, base)

	// A violation is investigated even in a known field, since another line may have been blamed for that.
	if !slices.ContainsFunc(found, isViolation) && !j.hasUnknown(found) {
		return false
	}

	// The twin may have taken another path, with further reads.
	for _, site := range twin.Sites[in] {
		if site.Source == all.Site.Source {
			sites = ordered.Add(sites, site)
		}
	}
	blamed := j.varyEach(in, sites, variant, s, found)
	if blamed && (j.isDone() || !j.hasUnknown(found)) {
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
	j.examine(all, s, base)
	return blamed
}

// varyEach varies the source at one site after another. together has the findings for all sites at once. It reports
// whether it has found a violation.
func (j *judge) varyEach(in session.Phase, sites []protocol.Site, variant int, s script,
	together []*finding) (blamed bool) {
	// Two reads may cancel out, as when a deadline becomes a time to live and then a deadline again. No replica has
	// only one of them wrong. An earlier violation has ended the comparison, so it rules nothing out.
	isArtifact := func(f *finding) bool {
		return !slices.ContainsFunc(together, func(g *finding) bool {
			return g.area == f.area || isViolation(g) && (g.failure != nil || g.where < f.where)
		})
	}

	for _, site := range sites {
		isSettled := j.ledger.knows(siteKey(site)) && !j.hasUnknown(together)
		if len(together) == 0 || site.Line == "" || j.isDone() || isSettled {
			continue
		}

		found := j.findings(check.Twin(in, site, variant), s, together[0].base)
		j.reportAll(slices.DeleteFunc(found, isArtifact))
		j.excuseConstructor(in)
		blamed = blamed || j.ledger.knows(siteKey(site))
	}
	return blamed
}

// excuseConstructor keeps the log if lockstepFSM has failed under a variation, as when a certificate has expired.
func (j *judge) excuseConstructor(in session.Phase) {
	if in == session.InConstructor && j.abandoned.is(startFailed, startDenied) {
		j.resume()
	}
}
