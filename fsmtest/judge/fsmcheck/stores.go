package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// aliasesOf returns the other areas under which a directive may accept a difference in a store.
func aliasesOf(d image.Difference) (areas []string) {
	for _, kind := range d.Aliases() {
		areas = append(areas, areaOf(image.Difference{Kind: kind}))
	}
	if d.Provisional {
		areas = append(areas, bytesArea)
	}
	return areas
}

// acceptsAlias reports whether the owner has accepted the difference d of f under another name.
func (l *ledger) acceptsAlias(f *finding, d image.Difference) bool {
	return slices.ContainsFunc(aliasesOf(d), func(area string) bool {
		alias := *f
		alias.area = area
		if !l.accepts(&alias) {
			return false
		}
		l.update(func() { l.known[f.keyIn(f.check.Name)] = true })
		return true
	})
}

// markIfHidesDatabase returns the name of some differences for a report, which must know whether it would hide a database. The
// bytes of snapshots are all that shows an unread one. A name with shapes covers no rows.
func markIfHidesDatabase(name accept.Finding, s *image.Survey, differences ...image.Difference) accept.Finding {
	name.HidesDatabase = name.Subject == bytesArea && s.Store ||
		name.Shapes == 0 && slices.ContainsFunc(differences, image.Difference.NamesDatabase)
	return name
}

// mayHaveStaleBatch reports whether rows were read through a batch that is older than a Restore. One of goleveldb keeps
// its contents when it is written, so it then seems pending. If it really is, a later snapshot shows that.
func (c *comparison) mayHaveStaleBatch() bool {
	hasBatch := func(s image.Survey) bool { return slices.Contains(s.Uncommitted, "leveldb.Batch") }
	return c.check.Overwrites && slices.ContainsFunc(c.other.States[0].Surveys, hasBatch)
}

// provisionalFindings returns the warnings of provisional rows.
func (c *comparison) provisionalFindings() []*finding {
	isOther := func(f *finding) bool { return f.failure != nil || !f.differences[0].Provisional }
	return slices.DeleteFunc(slices.Clone(c.found), isOther)
}

// pendingWrites is like observations.pendingWrites. The old version cannot be fixed, so it counts only if no snapshot
// shows its state.
func (us *upgradeSearch) pendingWrites() []string {
	if len(us.ledger.violations) > 0 {
		return nil
	}
	if len(us.observed.survey.Pending) > 0 && us.hasOnlyLogs() {
		return []string{"the old version's database could not be read, and no snapshot shows it"}
	}
	return us.newer.observed.pendingWrites()
}

// withoutProvisional returns the differences that may decide about others.
func withoutProvisional(all []image.Difference) []image.Difference {
	return slices.DeleteFunc(slices.Clone(all), func(d image.Difference) bool { return d.Provisional })
}
