package policy

// table has the rules for each subject, of which the first that matches decides. fact.go defines the subjects and the
// facts. A fact that costs further runs stands last in its list, so that it is established only if it can decide.
var table = map[Subject][]rule{
	Memory: {
		// A machine may record that it has met a fault, even in its database. It may also retry a failed write as late
		// as in Close, so a missing write counts only after a clean restart.
		{when: facts{AfterFault}, unless: facts{InDatabase, InLevelDB, InBuntDB}, then: None},
		{when: facts{AfterKill}, then: Warning},
		{when: facts{AfterFailedWrite, RestartsLater}, then: Violation},
		{when: facts{AfterFailedWrite}, then: None},

		// Indexes go on rising after Raft.Restore, so a machine may keep its last applied index. A database row or a
		// string that depends on that index may hold stale data too, so it warns.
		{when: facts{NeedsRaftRestore, Scalar, LaterPosition}, then: None},
		{when: facts{NeedsRaftRestore, LaterPosition}, then: Warning},
		{when: facts{VariesInit}, unless: facts{InDatabase}, then: None},
		{when: facts{VariesInit, DiffersWhenNew}, then: None}, // such as a row with the time of the start
		{when: facts{IgnoresMemory}, then: None},
		{when: facts{VariesZone, SameInstant}, then: None}, // storing the time is the right thing to do
		{when: facts{InLevelDB}, then: Warning},
		{when: facts{OnlySavedCounts, InDatabase}, then: Violation},
		{when: facts{OnlySavedCounts, InBuntDB, HeldBySnapshots}, then: Violation},
		{when: facts{OnlySavedCounts, HeldBySnapshots}, then: Deferred},
		{when: facts{OnlySavedCounts}, then: Warning},
		{when: facts{MemoryWarns}, unless: facts{InDatabase}, then: Warning},

		// A native run only adds to the search of the module, so most differences in memory warn. A field that
		// snapshots hold is judged by the last snapshots, as Output. The exception is a Restore that itself loses part
		// of the field: the judge compares snapshots by restoring them, so it would lose that part of both.
		{when: facts{AfterModule, TestsRestore, InDatabase}, then: Violation},
		{when: facts{AfterModule, TestsRestore, InBuntDB, HeldBySnapshots}, then: Violation},
		{when: facts{AfterModule, TestsRestore, HeldBySnapshots}, then: Deferred},
		{when: facts{AfterModule}, then: Warning},

		// Most differences in memory are caches and statistics, but most real losses of data show only there too. So
		// the search goes on to look for a consequence in a reply or a snapshot. If it finds none, the user decides.
		{when: facts{InDatabase}, then: Violation},
		{when: facts{InBuntDB}, then: Violation},
		{then: Deferred},
	},

	// A package variable is replicated state only if Restore brings it back. Any other variable may be a metric.
	Variable: {
		{when: facts{AfterFault}, then: None},
		{when: facts{VariesInit}, then: None},
		{when: facts{IgnoresMemory}, then: None},
		{when: facts{VariesZone, SameInstant}, then: None},
		{when: facts{InLevelDB}, then: Warning},
		{when: facts{IntoNew}, then: Undecided},

		// A metric grows in Restore if that stores entries through the code that counts them. A sum that Restore fails
		// to reset looks the same, so this defect leaves the search undecided instead of failing it.
		{when: facts{IntoUsed, AtCut, Grew}, then: Undecided},
		{when: facts{IntoUsed, AtCut, HeldBySnapshots}, then: Violation},
		{when: facts{IntoUsed, AtCut}, then: Undecided},
		{then: Warning},
	},

	Output: {
		{when: facts{AfterKill, InBytes}, then: Warning}, // a snapshot that archives a folder may hold a leftover file
		{when: facts{NeedsRaftRestore, Scalar, LaterPosition}, then: None},
		{when: facts{NeedsRaftRestore, LaterPosition}, then: Warning},
		{when: facts{VariesInit, DiffersWhenNew}, then: Warning}, // a copied database may hold the time of the start
		{when: facts{VariesZone, SameInstant}, then: None},
		{then: Violation},
	},

	LiveSnapshot: {
		{when: facts{InLevelDB}, then: Warning},
		{when: facts{PersistMayLock}, then: Warning},
		{then: Violation}, // Persist has read the later entries' writes without a lock, which is a data race
	},

	Failure: {
		{when: facts{AllowedByRaft}, then: None},
		{when: facts{VariesInit}, unless: facts{OnlyOtherSeedFails}, then: Warning}, // TestMain may generate a key

		{when: facts{UnsetField}, unless: facts{PanicAtNewEntry}, then: Warning},
		{when: facts{UnsetField}, unless: facts{FailOnPanics}, then: Warning},

		// A server may give raft a SnapshotStore of its own, and rely on that.
		{when: facts{AssertsOwnStore}, unless: facts{WorksOtherwise}, then: Undecided},

		// A panic in Apply stops every replica, and again at each start. But many machines panic on purpose at an entry
		// that their server never proposes. So it is a violation only if no check before proposing can prevent it.
		{when: facts{PanicAtNewEntry, AtConfiguration, AnyMembers}, then: Violation},
		{when: facts{PanicAtNewEntry, AtConfiguration}, then: Warning},
		{when: facts{PanicAtNewEntry, FailOnPanics}, then: Violation},
		{when: facts{PanicAtNewEntry, RuntimeError, Overtaken}, unless: facts{GuessedPayload}, then: Violation},
		{when: facts{PanicAtNewEntry}, then: Warning},

		// Generated entries may have broken an invariant that the server keeps, and on which a loop or Snapshot relies.
		{when: facts{MayBeInvalid, Hung}, unless: facts{AfterDroppedSnapshots}, then: Warning},
		{when: facts{MayBeInvalid, InSnapshotOrPersist}, unless: facts{Returned, Hung}, then: Warning},

		// The generator has guessed the payload's type. The real server may only ever send other keys or types.
		{when: facts{InSnapshotOrPersist, Returned, GuessedPayload}, then: Warning},
		{when: facts{InRestore, Returned, GuessedPayload}, then: Warning},
		{when: facts{InRestore, GuessedPayload}, unless: facts{FailOnPanics}, then: Warning},

		// Raft's documentation does not ask for that error, and raft's own mock drops it.
		{when: facts{DroppedCloseError}, then: Warning},
		{then: Violation},
	},

	NoResponse: {
		// A process may exit on purpose at an invalid entry. That excuses no exit at an entry that another machine has
		// applied, and none during a snapshot or Restore.
		{when: facts{Crashed, AtKnownEntry}, then: JudgeAsFailure},
		{when: facts{Crashed, InSnapshotOrPersist}, then: JudgeAsFailure},
		{when: facts{Crashed, InRestore}, then: JudgeAsFailure},
		{when: facts{Crashed, InRelease}, then: JudgeAsFailure},
		{when: facts{Crashed, DuringPersist}, then: JudgeAsFailure},
		{unless: facts{Hung}, then: Undecided},

		// A call may wait for the server, which does not run. So a hang counts only if its cause is in the machine.
		{unless: facts{InRaftCall}, then: Undecided},
		{when: facts{AfterGetters}, then: Undecided}, // a getter may have panicked while it held a lock
		{when: facts{Deadlock}, then: JudgeAsFailure},
		{when: facts{InRelease}, then: Undecided},

		// A Persist that fails may notify the server through a channel.
		{when: facts{AfterDroppedSnapshots, OnChannel, DuringPersist}, then: Undecided},
		{when: facts{AfterDroppedSnapshots, Blocked}, then: JudgeAsFailure},
		{when: facts{MayBeInvalid}, unless: facts{OnChannel}, then: JudgeAsFailure},
		{then: Undecided},
	},

	// The earlier calls have either corrupted the state, as by draining a heap, or remembered a value, as to check that
	// a revision never falls. Only in the second case has the property found a defect.
	PropertyWrites: {
		{when: facts{WritesAreDiscarded}, then: None},
		{unless: facts{FailsOnlyAfterEntry}, then: None},
		{when: facts{WritesState}, unless: facts{LeavesValues}, then: None},
		{when: facts{WritesState}, then: Undecided},
		{when: facts{WritesUnseen}, then: Undecided},
		{then: Violation},
	},

	Ceiling: {
		{when: facts{NeedsBarrier}, unless: facts{CallsBarrier, TakesConfigurations}, then: Warning},
		{when: facts{NeedsRaftRestore}, unless: facts{CallsRestore}, then: Warning},
		{when: facts{DoubtfulStart}, then: Warning},
		{when: facts{Advisory}, then: Warning},
		{then: Violation},
	},

	// In a correct machine, a goroutine can cause a passing difference in memory, and a file's timestamp can change the
	// bytes of a snapshot. Any other finding that does not recur may be a rare defect.
	Unconfirmed: {
		{when: facts{IsViolation, ShowsInOutput}, then: Undecided},
		{when: facts{IsViolation, Frequent}, then: Undecided},
		{then: None},
	},

	Denied: {
		{unless: facts{IsWarning}, then: Undecided},

		// Even a failure that only warns has kept the search from reaching some code.
		{when: facts{IsFailure}, unless: facts{Advisory, DroppedCloseError}, then: Undecided},
		{then: None},
	},

	// Some libraries probe their host as they start, and go on without it.
	DeniedInInit: {
		{when: facts{PermissionError}, then: Undecided},
		{when: facts{NilDereference}, then: Undecided}, // a client may never have been created
		{when: facts{Crashed}, then: Undecided},        // an exit leaves no error that shows its cause
		{when: facts{OnChannel}, then: Undecided},      // the channel's reader may never have started
		{when: facts{WorksOtherwise}, then: JudgeAsFailure},
		{then: Undecided},
	},

	Fault: {
		{when: facts{InTestFile}, then: None},
		{when: facts{StoreFailsToOpen}, then: None}, // goleveldb does that, and the user cannot fix it
		{when: facts{FailsWhenClean}, then: None},   // the checks of clean restarts report it
		{when: facts{DiffersWhenClean}, then: None},
		{when: facts{DeniedInRecovery}, then: None},
		{when: facts{AfterKill, OpensStore}, then: Warning}, // Apply may open a store for each tenant
		{when: facts{NeedsCutInStore}, then: Warning},       // BuntDB then keeps a part of a transaction
		{when: facts{Inconclusive}, then: Warning},
		{when: facts{AfterKill, IsViolation, RestoreRepairs}, then: Warning}, // the server may decide at each start
		{when: facts{IsViolation, DoubtfulStart}, then: Warning},
		{when: facts{AfterKill, IsViolation, CleanupRemovesFiles}, then: Warning},
		{then: Violation},
	},

	Upgrade: {
		{when: facts{InLevelDB, Advisory}, then: Warning},
		{when: facts{InLevelDB}, unless: facts{FailOnDifferences}, then: Warning},
		{when: facts{InRollback, FailOnRollback, UnsetField}, then: Undecided},
		{when: facts{InRollback, FailOnRollback}, then: Violation},
		{when: facts{UnsetField}, then: Warning},
		{when: facts{DoubtfulStart}, then: Warning},
		{when: facts{UnusualEntry, NewCommand}, then: Warning}, // tests use the next free number as an invalid one
		{when: facts{UnusualEntry}, unless: facts{FailOnDifferences}, then: Warning},

		// Only an old snapshot could show whether two different values mean the same. But if the entries of tests leave
		// equal values, and only an unusual entry does not, then the representation has not changed.
		{when: facts{UnusualEntry, ChangedEffect}, then: Violation},
		{when: facts{ChangedEffect}, then: Undecided},
		{when: facts{Advisory}, then: Warning},
		{then: Violation},
	},

	DrillFailure:    drillFailure,
	DrillReplays:    drillReplays,
	DrillDivergence: drillDivergence,
	DrillBytes:      drillBytes,

	Race: race,
}
