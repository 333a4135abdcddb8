package policy

// table has the rows for each subject. The first that matches decides. A costly fact stands last in its row.
var table = map[Subject][]rule{
	Memory: {
		// A machine may note a fault, even in its database. It may also repeat a failed write as late as in Close.
		{when: facts{AfterFault}, unless: facts{InDatabase, Provisional, InBuntDB}, then: None},
		{when: facts{AfterKill}, then: Warning},
		{when: facts{AfterFailedWrite, RestartsLater}, then: Violation},
		{when: facts{AfterFailedWrite}, then: None},

		// Indexes go on rising after a backup, so a machine may keep its last. A row or a text may hold stale data too.
		{when: facts{NeedsRaftRestore, Scalar, LaterPosition}, then: None},
		{when: facts{NeedsRaftRestore, LaterPosition}, then: Warning},
		{when: facts{VariesInit}, unless: facts{InDatabase}, then: None},
		{when: facts{VariesInit, DiffersWhenNew}, then: None}, // such as a row with the time of the start
		{when: facts{IgnoresMemory}, then: None},
		{when: facts{VariesZone, SameInstant}, then: None}, // storing the time is the right thing to do
		{when: facts{Provisional}, then: Warning},
		{when: facts{OnlySavedCounts, InDatabase}, then: Violation},
		{when: facts{OnlySavedCounts, InBuntDB, HeldBySnapshots}, then: Violation},
		{when: facts{OnlySavedCounts, HeldBySnapshots}, then: Deferred},
		{when: facts{OnlySavedCounts}, then: Warning},
		{when: facts{MemoryWarns}, unless: facts{InDatabase}, then: Warning},

		// After a module's search, the judge only adds. The last snapshots show the fields that they hold, except where
		// Restore itself loses a part of one.
		{when: facts{AfterModule, TestsRestore, InDatabase}, then: Violation},
		{when: facts{AfterModule, TestsRestore, InBuntDB, HeldBySnapshots}, then: Violation},
		{when: facts{AfterModule, TestsRestore, HeldBySnapshots}, then: Deferred},
		{when: facts{AfterModule}, then: Warning},

		// Most differences in memory are caches and statistics, but most real losses show only there too. So the
		// search goes on to look for a consequence, and without one the owner decides.
		{when: facts{InDatabase}, then: Violation},
		{when: facts{InBuntDB}, then: Violation},
		{then: Deferred},
	},

	// A variable is state only if Restore brings it back. Any other may be a metric.
	Variable: {
		{when: facts{AfterFault}, then: None},
		{when: facts{VariesInit}, then: None},
		{when: facts{IgnoresMemory}, then: None},
		{when: facts{VariesZone, SameInstant}, then: None},
		{when: facts{Provisional}, then: Warning},
		{when: facts{IntoNew}, then: Undecided},

		// A metric grows if Restore stores entries by the code that counts them. That errs towards an undecided search
		// for a sum that Restore does not reset.
		{when: facts{IntoUsed, AtCut, Grew}, then: Undecided},
		{when: facts{IntoUsed, AtCut, HeldBySnapshots}, then: Violation},
		{when: facts{IntoUsed, AtCut}, then: Undecided},
		{then: Warning},
	},

	Output: {
		{when: facts{AfterKill, InBytes}, then: Warning}, // an archive of the folder may have a file that nothing reads
		{when: facts{NeedsRaftRestore, Scalar, LaterPosition}, then: None},
		{when: facts{NeedsRaftRestore, LaterPosition}, then: Warning},
		{when: facts{VariesInit, DiffersWhenNew}, then: Warning}, // a copy of the database has that row too
		{when: facts{VariesZone, SameInstant}, then: None},
		{then: Violation},
	},

	LiveSnapshot: {
		{when: facts{Provisional}, then: Warning},
		{when: facts{PersistMayLock}, then: Warning},
		{then: Violation}, // reading the entries' effects was a data race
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

		// Generated entries may have broken a rule that the server keeps, and on which a loop or Snapshot relies.
		{when: facts{MayBeInvalid, Hung}, unless: facts{AfterDroppedSnapshots}, then: Warning},
		{when: facts{MayBeInvalid, InSnapshotOrPersist}, unless: facts{Returned, Hung}, then: Warning},

		// The server may always send other keys or types in a payload than were guessed.
		{when: facts{InSnapshotOrPersist, Returned, GuessedPayload}, then: Warning},
		{when: facts{InRestore, Returned, GuessedPayload}, then: Warning},
		{when: facts{InRestore, GuessedPayload}, unless: facts{FailOnPanics}, then: Warning},

		// Raft's documentation does not ask for that error, and raft's own mock drops it.
		{when: facts{DroppedCloseError}, then: Warning},
		{then: Violation},
	},

	NoResponse: {
		// An entry out of its place may be invalid, but no snapshot is.
		{when: facts{Crashed, AtKnownEntry}, then: JudgeAsFailure},
		{when: facts{Crashed, InSnapshotOrPersist}, then: JudgeAsFailure},
		{when: facts{Crashed, InRestore}, then: JudgeAsFailure},
		{when: facts{Crashed, InRelease}, then: JudgeAsFailure},
		{when: facts{Crashed, DuringPersist}, then: JudgeAsFailure},
		{unless: facts{Hung}, then: Undecided},

		// A call may wait for the server, which does not run. So a hang counts only if its cause is in the machine.
		{unless: facts{InRaftCall}, then: Undecided},
		{when: facts{AfterGetters}, then: Undecided}, // one may have panicked under a lock
		{when: facts{Deadlock}, then: JudgeAsFailure},
		{when: facts{InRelease}, then: Undecided},
		{when: facts{AfterDroppedSnapshots, OnChannel, DuringPersist}, then: Undecided}, // a Persist that fails may tell the server
		{when: facts{AfterDroppedSnapshots, Blocked}, then: JudgeAsFailure},
		{when: facts{MayBeInvalid}, unless: facts{OnChannel}, then: JudgeAsFailure},
		{then: Undecided},
	},

	// Those calls have either corrupted the state, as by draining a heap, or remembered a value, as to check that a
	// revision never falls. Only the latter has found a defect.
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

	// A goroutine of a correct server can cause a difference in memory, and the time of a file one in the bytes of a
	// snapshot. Anything else may be a rare defect.
	Unconfirmed: {
		{when: facts{IsViolation, ShowsInOutput}, then: Undecided},
		{when: facts{IsViolation, Frequent}, then: Undecided},
		{then: None},
	},

	Denied: {
		{unless: facts{IsWarning}, then: Undecided},
		{when: facts{IsFailure}, unless: facts{Advisory, DroppedCloseError}, then: Undecided}, // code was not reached
		{then: None},
	},

	// Some libraries probe their host as they start, and go on without it.
	DeniedInInit: {
		{when: facts{PermissionError}, then: Undecided},
		{when: facts{NilDereference}, then: Undecided}, // a client may never have been created
		{when: facts{Crashed}, then: Undecided},        // no value tells why
		{when: facts{OnChannel}, then: Undecided},      // its reader may never have started
		{when: facts{WorksOtherwise}, then: JudgeAsFailure},
		{then: Undecided},
	},

	Fault: {
		{when: facts{InTestFile}, then: None},
		{when: facts{StoreFailsToOpen}, then: None}, // goleveldb does that
		{when: facts{FailsWhenClean}, then: None},   // it belongs to another check
		{when: facts{DiffersWhenClean}, then: None},
		{when: facts{DeniedInRecovery}, then: None},
		{when: facts{AfterKill, OpensStore}, then: Warning}, // Apply may open one for each tenant
		{when: facts{NeedsCutInStore}, then: Warning},       // BuntDB then keeps a part of a transaction
		{when: facts{Inconclusive}, then: Warning},
		{when: facts{AfterKill, IsViolation, RestoreRepairs}, then: Warning}, // the server may decide at each start
		{when: facts{IsViolation, DoubtfulStart}, then: Warning},
		{when: facts{AfterKill, IsViolation, CleanupRemovesFiles}, then: Warning},
		{then: Violation},
	},

	Upgrade: {
		{when: facts{Provisional, Advisory}, then: Warning},
		{when: facts{Provisional}, unless: facts{FailOnDifferences}, then: Warning},
		{when: facts{InRollback, FailOnRollback, UnsetField}, then: Undecided},
		{when: facts{InRollback, FailOnRollback}, then: Violation},
		{when: facts{UnsetField}, then: Warning},
		{when: facts{DoubtfulStart}, then: Warning},
		{when: facts{UnusualEntry, NewCommand}, then: Warning}, // tests use the next free number as an invalid one
		{when: facts{UnusualEntry}, unless: facts{FailOnDifferences}, then: Warning},

		// Only a snapshot could show whether both values mean the same, unless the entries of tests leave equal ones.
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
