package policy

import (
	"slices"
	"testing"
)

func observation(subject Subject, all facts) Observation {
	o := Observation{Subject: subject, Facts: Facts{}}
	for _, f := range all {
		o.Facts[f] = true
	}
	return o
}

type example struct {
	name  string
	facts facts
	want  Severity
}

var examples = map[Subject][]example{
	Fault: {
		{"a fixture's half-written file", facts{InTestFile}, None},
		{"goleveldb without its manifest", facts{StoreFailsToOpen}, None},
		{"a repair by another program", facts{DeniedInRecovery}, None},
		{"an index that is never stored", facts{FailsWhenClean}, None},
		{"a row that counts the starts", facts{DiffersWhenClean}, None},
		{"a store that Apply opens", facts{AfterKill, OpensStore}, Warning},
		{"half a transaction of BuntDB", facts{AfterKill, IsViolation, NeedsCutInStore}, Warning},
		{"a wait for a lock file", facts{Inconclusive}, Warning},
		{"a recovery that the server may never make", facts{AfterKill, IsViolation, DoubtfulStart}, Warning},
		{"a disk behind the snapshot", facts{AfterKill, IsViolation, RestoreRepairs}, Warning},
		{"a folder that the test removes", facts{AfterKill, IsViolation, CleanupRemovesFiles}, Warning},
		{"an index apart from its data", facts{AfterKill, IsViolation}, Violation},
	},
	Memory: {
		{"a flag for an unclean stop", facts{AfterFault, AfterKill}, None},
		{"a row for an unclean stop", facts{AfterFault, AfterKill, InDatabase}, Warning},
		{"a write that waits for its retry", facts{AfterFault, AfterFailedWrite, InDatabase}, None},
		{"a write that is never retried", facts{AfterFault, AfterFailedWrite, RestartsLater, InDatabase}, Violation},
		{"a row of goleveldb", facts{InLevelDB}, Warning},
		{"an applied index that a backup does not lower", facts{NeedsRaftRestore, LaterPosition, Scalar}, None},
		{"a row with that index", facts{NeedsRaftRestore, LaterPosition, InDatabase}, Warning},
		{"the shards of a seeded map", facts{VariesInit}, None},
		{"a seeded hash in a row", facts{VariesInit, InDatabase}, Violation},
		{"a row with the ID of the process", facts{VariesInit, InDatabase, DiffersWhenNew}, None},
		{"a lost map", facts{TestsRestore, IntoNew}, Deferred},
		{"a lost row", facts{TestsRestore, IntoNew, InDatabase}, Violation},
		{"a lost counter", facts{TestsRestore, Scalar}, Deferred},
		{"the constructor's start time", facts{IgnoresMemory, InDatabase}, None},
		{"a stored time in another zone", facts{VariesZone, SameInstant}, None},
		{"a zone that Restore changes", facts{TestsRestore, SameInstant}, Deferred},
		{"a saved counter after an installation", facts{OnlySavedCounts, Scalar, HeldBySnapshots}, Deferred},
		{"a row after an installation", facts{OnlySavedCounts, InDatabase}, Violation},
		{"a cache after an installation", facts{OnlySavedCounts}, Warning},
		{"the last error of a snapshot", facts{MemoryWarns}, Warning},
		{"a row that a failed snapshot deletes", facts{MemoryWarns, InDatabase}, Violation},
		{"a module's cache", facts{AfterModule, TestsRestore, Scalar}, Warning},
		{"a part of a module's saved map", facts{AfterModule, TestsRestore, HeldBySnapshots}, Deferred},
		{"a lost row of BuntDB", facts{TestsRestore, IntoNew, InBuntDB}, Violation},
		{"a seeded key in BuntDB", facts{VariesInit, InBuntDB}, None},
		{"the last error of a snapshot in BuntDB", facts{MemoryWarns, InBuntDB}, Warning},
		{"a cache in BuntDB after an installation", facts{OnlySavedCounts, InBuntDB}, Warning},
		{"a saved row of BuntDB after an installation", facts{OnlySavedCounts, InBuntDB, HeldBySnapshots}, Violation},
		{"a module's cache in BuntDB", facts{AfterModule, TestsRestore, InBuntDB}, Warning},
		{"a module's saved row of BuntDB", facts{AfterModule, TestsRestore, InBuntDB, HeldBySnapshots}, Violation},
		{"a module's row", facts{AfterModule, TestsRestore, InDatabase}, Violation},
	},
	Variable: {
		{"a count of recoveries", facts{AfterFault}, None},
		{"a row of goleveldb", facts{InLevelDB, IntoNew}, Warning},
		{"a seed", facts{VariesInit}, None},
		{"a metric", nil, Warning},
		{"the constructor's start time", facts{IgnoresMemory}, None},
		{"a time in another zone", facts{VariesZone, SameInstant}, None},
		{"lost in Restore", facts{IntoNew}, Undecided},
		{"state that Restore does not clear", facts{IntoUsed, AtCut, HeldBySnapshots}, Violation},
		{"a counter that Restore adds to", facts{IntoUsed, AtCut, HeldBySnapshots, Grew}, Undecided},
		{"kept, but never saved", facts{IntoUsed, AtCut}, Undecided},
	},
	Output: {
		{"a leftover in an archive", facts{AfterKill, InBytes}, Warning},
		{"a saved index that a backup does not lower", facts{NeedsRaftRestore, LaterPosition, Scalar}, None},
		{"a saved row with that index", facts{NeedsRaftRestore, LaterPosition}, Warning},
		{"a saved ID of the process", facts{VariesInit, DiffersWhenNew}, Warning},
		{"a module's reply", facts{AfterModule, IgnoresMemory, Scalar}, Violation},
		{"a time in another zone", facts{VariesZone, SameInstant}, None},
	},
	LiveSnapshot: {
		{"a row of goleveldb", facts{InLevelDB}, Warning},
		{"under a lock", facts{PersistMayLock}, Warning},
		{"without one", nil, Violation},
	},
	Failure: {
		{"a checksum with a package's seed", facts{VariesInit, InRestore, OnlyOtherSeedFails}, Violation},
		{"a snapshot under the key of another process", facts{VariesInit, InRestore}, Warning},
		{"a refused snapshot of a new machine", facts{AllowedByRaft, AssertsOwnStore}, None},
		{"a sink of its own", facts{AssertsOwnStore}, Undecided},
		{"an optional interface of the sink", facts{AssertsOwnStore, WorksOtherwise}, Violation},
		{"an error of Snapshot after generated entries", facts{MayBeInvalid, InSnapshotOrPersist, Returned}, Violation},
		{"a panic there", facts{MayBeInvalid, InSnapshotOrPersist}, Warning},
		{"a loop after generated entries", facts{MayBeInvalid, Hung}, Warning},
		{"a lock that only Persist releases", facts{MayBeInvalid, InSnapshotOrPersist, Hung, AfterDroppedSnapshots},
			Violation},
		{"a panic on purpose", facts{PanicAtNewEntry, Overtaken}, Warning},
		{"a panic on request", facts{PanicAtNewEntry, FailOnPanics, UnsetField}, Violation},
		{"an entry that never succeeds", facts{PanicAtNewEntry, RuntimeError}, Warning},
		{"an assertion on a stored payload", facts{PanicAtNewEntry, RuntimeError, Overtaken, GuessedPayload}, Warning},
		{"that assertion in Restore", facts{InRestore, RuntimeError, GuessedPayload}, Warning},
		{"that assertion on request", facts{InRestore, RuntimeError, GuessedPayload, FailOnPanics}, Violation},
		{"Restore cannot decode that payload", facts{InRestore, Returned, GuessedPayload, FailOnPanics}, Warning},
		{"Persist cannot convert it", facts{InSnapshotOrPersist, Returned, GuessedPayload}, Warning},
		{"that assertion only on a restored replica", facts{AtKnownEntry, RuntimeError, GuessedPayload}, Violation},
		{"an overtaken entry", facts{PanicAtNewEntry, RuntimeError, Overtaken}, Violation},
		{"a nil field of the server in Apply", facts{PanicAtNewEntry, RuntimeError, Overtaken, UnsetField}, Warning},
		{"that field in Restore", facts{InRestore, UnsetField, FailOnPanics}, Warning},
		{"made-up members", facts{PanicAtNewEntry, AtConfiguration, FailOnPanics}, Warning},
		{"any members", facts{PanicAtNewEntry, AtConfiguration, AnyMembers}, Violation},
		{"a deferred Close", facts{DroppedCloseError, Returned}, Warning},
	},
	NoResponse: {
		{"an exit at a new entry", facts{Crashed, InRaftCall, MayBeInvalid}, Undecided},
		{"an exit at a known entry", facts{Crashed, AtKnownEntry}, Violation},
		{"an exit in Snapshot", facts{Crashed, InSnapshotOrPersist}, Violation},
		{"an exit in Restore", facts{Crashed, InRestore}, Violation},
		{"an exit in Release", facts{Crashed, InRelease}, Violation},
		{"a map that Apply writes during Persist", facts{Crashed, DuringPersist}, Violation},
		{"a deadlock", facts{Hung, InRaftCall, Deadlock}, Violation},
		{"a deadlock in a property", facts{Hung, Deadlock}, Undecided},
		{"a deadlock after a getter", facts{Hung, InRaftCall, Deadlock, AfterGetters}, Undecided},
		{"a wait for the server", facts{Hung, InRaftCall, OnChannel, MayBeInvalid}, Undecided},
		{"an empty pool", facts{Hung, InRaftCall, AfterDroppedSnapshots, Blocked, OnChannel}, Violation},
		{"a Release that tells the server", facts{Hung, InRaftCall, AfterDroppedSnapshots, Blocked, InRelease},
			Undecided},
		{"a Persist that does", facts{Hung, InRaftCall, AfterDroppedSnapshots, Blocked, OnChannel, DuringPersist},
			Undecided},
		{"a loop after generated entries", facts{Hung, InRaftCall, MayBeInvalid}, Violation},
	},
	PropertyWrites: {
		{"a remembered revision", facts{FailsOnlyAfterEntry, LeavesValues}, Violation},
		{"the same in a module", facts{FailsOnlyAfterEntry, WritesAreDiscarded}, None},
		{"a second call that fails", nil, None},
		{"a drained heap", facts{FailsOnlyAfterEntry, WritesState}, None},
		{"a filled cache", facts{FailsOnlyAfterEntry, WritesState, LeavesValues}, Undecided},
		{"a file", facts{FailsOnlyAfterEntry, WritesUnseen}, Undecided},
	},
	Ceiling: {
		{"a swallowed error", facts{AfterFailedWrite}, Violation},
		{"an empty snapshot that the server never causes", facts{NeedsBarrier, CallsRestore}, Warning},
		{"one after a barrier", facts{NeedsBarrier, CallsBarrier}, Violation},
		{"one after a configuration", facts{NeedsBarrier, TakesConfigurations}, Violation},
		{"a restart that the server may never make", facts{DoubtfulStart}, Warning},
		{"a backup that the server never loads", facts{NeedsRaftRestore, CallsBarrier, TakesConfigurations}, Warning},
		{"a backup that it does", facts{NeedsRaftRestore, CallsRestore}, Violation},
		{"an ordinary check", nil, Violation},
		{"RecoverCluster", facts{Advisory}, Warning},
	},
	Unconfirmed: {
		{"a goroutine's field", facts{IsViolation}, None},
		{"the same, often", facts{IsViolation, Frequent}, Undecided},
		{"a reply", facts{IsViolation, ShowsInOutput}, Undecided},
		{"a warning", facts{IsWarning, ShowsInOutput, Frequent}, None},
	},
	Denied: {
		{"a violation", facts{IsViolation}, Undecided},
		{"a panic", facts{IsWarning, IsFailure}, Undecided},
		{"a panic for RecoverCluster", facts{IsWarning, IsFailure, Advisory}, None},
	},
	DeniedInInit: {
		{"a Restore that refuses some states", facts{WorksOtherwise}, Violation},
		{"a Restore that lacks its key", nil, Undecided},
		{"a stored error of the denial", facts{WorksOtherwise, PermissionError}, Undecided},
		{"a missing client", facts{WorksOtherwise, NilDereference}, Undecided},
		{"an exit", facts{WorksOtherwise, Crashed}, Undecided},
		{"a missing reader", facts{WorksOtherwise, OnChannel}, Undecided},
	},
	Upgrade: {
		{"a row of goleveldb", facts{InLevelDB}, Warning},
		{"that row on request", facts{InLevelDB, FailOnDifferences}, Violation},
		{"that row in a rollback", facts{InLevelDB, Advisory, InRollback, FailOnRollback, FailOnDifferences}, Warning},
		{"a generated entry on request", facts{UnusualEntry, FailOnDifferences}, Violation},
		{"that entry without old snapshots", facts{UnusualEntry, Advisory, ChangedEffect, FailOnDifferences}, Violation},
		{"a test's unknown command", facts{UnusualEntry, NewCommand, FailOnDifferences}, Warning},
		{"a forgotten migration", nil, Violation},
		{"lost data", facts{FailOnRollback}, Violation},
		{"a generated entry", facts{UnusualEntry, ChangedEffect}, Warning},
		{"another effect", facts{Advisory, ChangedEffect}, Undecided},
		{"a nil field of the server", facts{UnsetField}, Warning},
		{"a rollback", facts{InRollback, Advisory}, Warning},
		{"a start that the server may never make", facts{FailOnDifferences, DoubtfulStart}, Warning},
		{"a rollback on request", facts{InRollback, Advisory, FailOnRollback}, Violation},
		{"that rollback with a nil field", facts{InRollback, FailOnRollback, UnsetField}, Undecided},
	},
}

func TestExamples(t *testing.T) {
	for subject, all := range examples {
		for _, e := range all {
			if got := Classify(observation(subject, e.facts)); got != e.want {
				t.Errorf("%s: %s: got %v, want %v", subject, e.name, got, e.want)
			}
		}
	}
}

// A rule without an example is untested, or hidden by earlier ones.
func TestEachRowDecidesAnExample(t *testing.T) {
	for subject, all := range examples {
		rules := table[subject]
		for i := range len(rules) - 1 {
			others := slices.Delete(slices.Clone(rules), i, i+1)
			needsRule := func(e example) bool { return firstMatch(others, observation(subject, e.facts)) != e.want }
			if !slices.ContainsFunc(all, needsRule) {
				t.Errorf("%s: no example needs %+v", subject, rules[i])
			}
		}
	}
}

func TestEachSubjectEndsWithADefault(t *testing.T) {
	for subject, rules := range table {
		if last := rules[len(rules)-1]; last.when != nil || last.unless != nil {
			t.Errorf("%s ends with %+v", subject, last)
		}
	}
}

func TestEvidenceIsGatheredOnlyIfItDecides(t *testing.T) {
	for want, known := range []facts{{TestsRestore}, {TestsRestore, AfterModule}} {
		calls := 0
		o := observation(Memory, known)
		o.Evidence = map[Fact]func() bool{HeldBySnapshots: func() bool {
			calls++
			return true
		}}
		if got := Classify(o); got != Deferred || calls != want {
			t.Errorf("%v: got %v after %d calls, want a row after %d", known, got, calls, want)
		}
	}
}
