package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file has the special cases for differences inside the machine's databases. A difference is "provisional" if it
// is in a row of goleveldb: such rows only warn, unless a reply or a snapshot shows the difference too. An area is a
// path in the state without its keys, and is the subject of a //lockstep:accept directive.

// aliasesOf returns the other areas under which a directive may accept a difference in a database. Those are the
// database's internals that hold the same data, and for goleveldb the bytes of the snapshot.
func aliasesOf(d image.Difference) (areas []string) {
	for _, kind := range d.Aliases() {
		areas = append(areas, areaOf(image.Difference{Kind: kind}))
	}
	if d.InLevelDB {
		areas = append(areas, bytesArea)
	}
	return areas
}

// acceptsAlias reports whether the user has accepted the difference d of f under another name.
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

// markIfHidesDatabase returns the name of some differences with HidesDatabase set if its directive would stop the
// comparison of a whole database. A report does not offer such a directive. For a database that cannot be read, the
// bytes of snapshots are all that is compared. A directive with shapes covers only memory, and so never hides a
// database's rows.
func markIfHidesDatabase(name accept.Finding, s *image.Survey, differences ...image.Difference) accept.Finding {
	name.HidesDatabase = (name.Subject == bytesArea && s.Store) ||
		(name.Shapes == 0 && slices.ContainsFunc(differences, image.Difference.NamesDatabase))
	return name
}

// mayHaveStaleBatch reports whether the other run's rows were read through a leveldb.Batch that is older than a
// Restore. Such a batch keeps its contents after it is written, so its old writes seem to be pending. If they really
// are, a later snapshot shows that.
func (c *comparison) mayHaveStaleBatch() bool {
	hasBatch := func(s image.Survey) bool { return slices.Contains(s.Uncommitted, "leveldb.Batch") }
	return c.check.Overwrites && slices.ContainsFunc(c.other.States[0].Surveys, hasBatch)
}

// provisionalFindings returns the findings so far that are differences in rows of goleveldb.
func (c *comparison) provisionalFindings() []*finding {
	isOther := func(f *finding) bool { return f.failure != nil || !f.differences[0].InLevelDB }
	return slices.DeleteFunc(slices.Clone(c.found), isOther)
}

// pendingWrites returns a reason to leave an upgrade undecided if uncommitted writes have kept a database from being
// read. The user cannot fix the old version, so that counts only if no snapshot shows its state either.
func (us *upgradeSearch) pendingWrites() []string {
	if len(us.ledger.violations) > 0 {
		return nil
	}
	if len(us.observed.survey.Pending) > 0 && us.hasOnlyLogs() {
		return []string{"the old version's database could not be read, and no snapshot shows it"}
	}
	return us.newer.observed.pendingWrites()
}

// withoutProvisional returns the differences outside goleveldb, which are certain enough to base other decisions on.
func withoutProvisional(all []image.Difference) []image.Difference {
	return slices.DeleteFunc(slices.Clone(all), func(d image.Difference) bool { return d.InLevelDB })
}
