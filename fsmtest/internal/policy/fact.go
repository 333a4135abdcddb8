package policy

// The value of each constant is its definition. In those texts, "it" is whatever the comment of the block names.
// A check runs one log twice, and compares the runs. "The cut" is the position in the log at which the check takes its
// snapshot. "Your server" is the user's program around the raft.FSM, which the judge reads but never runs.

// Subject is the kind of an observation. It selects a section of the table.
type Subject string

const (
	Memory       Subject = "a difference in memory or in a database"
	Variable     Subject = "a difference in a package variable"
	Output       Subject = "a difference in a reply or in the last snapshot"
	LiveSnapshot Subject = "a snapshot with later entries, which did no harm when they were applied again"
	Failure      Subject = "a call that has failed"
	// For NoResponse, Undecided means that the log is abandoned: the machine may not be to blame.
	NoResponse     Subject = "a call that has crashed or hung"
	PropertyWrites Subject = "a property that fails only after earlier calls of properties"
	// Ceiling caps the severity of all findings of a check.
	Ceiling     Subject = "the worst that a check can find"
	Unconfirmed Subject = "a finding that has not recurred"
	Denied      Subject = "a finding that a denial of the sandbox may have caused"
	// For DeniedInInit, Undecided means that the denial may be the cause. The failure is then classified as Denied.
	DeniedInInit Subject = "a failure after a denial in package initialization or TestMain alone"
	// Fault caps the severity of a finding that needs an injected fault.
	Fault   Subject = "the worst that a finding after a kill or a failing write can be"
	Upgrade Subject = "a mismatch between two versions"
)

// Fact is a statement about an observation.
type Fact string

// Facts about the search and the user's source.
const (
	// AfterModule marks a native run, which follows the search of the machine as WebAssembly.
	AfterModule       Fact = "the machine has been searched as a module"
	FailOnPanics      Fact = "--fail-on traps is set"
	FailOnRollback    Fact = "--fail-on rollback is set"
	FailOnDifferences Fact = "--fail-on upgrade-differences is set"
	PersistMayLock    Fact = "Persist may take a lock"
	CallsBarrier      Fact = "your server calls Raft.Barrier"
	CallsRestore      Fact = "your server calls Raft.Restore"
	// DoubtfulStart holds for a finding that appears with only one value of NoSnapshotRestoreOnStart, if the source
	// does not show that the server uses that value.
	DoubtfulStart       Fact = "it needs a start, with or without Restore, that the server may never make"
	TakesConfigurations Fact = "the machine has ApplyBatch or StoreConfiguration"
)

// Facts about a check, which declares them in check.Check.Traits.
const (
	Advisory      Fact = "a correct machine may fail the check"
	IgnoresMemory Fact = "memory is expected to differ"
	// MemoryWarns limits a difference in memory to a warning. For example, a machine may keep the last error of
	// Persist.
	MemoryWarns      Fact = "the machine may note in memory what has happened"
	OnlySavedCounts  Fact = "fields that no snapshot holds may differ"
	TestsRestore     Fact = "the check tests what Restore or a restart brings back"
	IntoNew          Fact = "it compares a new instance after Restore with the original"
	IntoUsed         Fact = "it compares a used instance after Restore with a new one"
	VariesZone       Fact = "it varies the zone of AppendedAt"
	NeedsBarrier     Fact = "it takes a snapshot before the first command"
	NeedsRaftRestore Fact = "it restores a snapshot into a later state"
	VariesInit       Fact = "it varies package initialization"
	AfterFault       Fact = "it kills the process, or fails a write"
	AfterKill        Fact = "it kills the process"
	AfterFailedWrite Fact = "it fails a write"
	RestartsLater    Fact = "a clean restart follows the fault"
)

// Facts about a difference.
const (
	AtCut      Fact = "it shows at the place of the snapshot"
	InBytes    Fact = "it shows only in the bytes of the last snapshot"
	InDatabase Fact = "it lies in a database other than BuntDB"
	InLevelDB  Fact = "that database is goleveldb, whose rows fail only if a reply or a snapshot shows them"
	// InBuntDB is separate from InDatabase because machines also use BuntDB like a map, for caches. A difference there
	// is excused wherever the same difference in memory would be.
	InBuntDB        Fact = "it lies in BuntDB, whose rows have the excuses of memory"
	Scalar          Fact = "it is a number, a flag or a time outside of any collection"
	Grew            Fact = "it is such a number, and greater in the second run"
	SameInstant     Fact = "both values are the same instant"
	HeldBySnapshots Fact = "snapshots hold the value"
	DiffersWhenNew  Fact = "the two runs differ there before any entry"
	// LaterPosition holds for a value such as the last applied index, which a machine may keep when it restores a
	// backup.
	LaterPosition Fact = "the second value follows the index, the term or the time of an entry after the cut"
)

// Facts about a failure.
const (
	Returned              Fact = "the method has returned"
	Crashed               Fact = "the process has ended by itself"
	Hung                  Fact = "the call has hung"
	Blocked               Fact = "it has waited, and not spun"
	OnChannel             Fact = "it has waited on a channel"
	Deadlock              Fact = "no goroutine is left to end the wait"
	InRaftCall            Fact = "the call is one of raft's"
	InSnapshotOrPersist   Fact = "the call is Snapshot or Persist"
	InRestore             Fact = "the call is Restore"
	InRelease             Fact = "the call is Release"
	DuringPersist         Fact = "Persist was running"
	AfterDroppedSnapshots Fact = "the run has had snapshots that failed or were not written"
	AfterGetters          Fact = "the run has called getters"
	MayBeInvalid          Fact = "generated entries may have made a state that no server reaches"
	AtKnownEntry          Fact = "another machine has applied the entry"
	PanicAtNewEntry       Fact = "it is a panic at an entry that no machine has applied there"
	AtConfiguration       Fact = "the entry is a change of members"
	AnyMembers            Fact = "the panic does not depend on the members' names"
	RuntimeError          Fact = "the panic is a runtime error"
	Overtaken             Fact = "the entry would have succeeded earlier"
	GuessedPayload        Fact = "a type does not fit, perhaps that of a generated payload which the machine has stored"
	UnsetField            Fact = "a field is nil only because the machine's creation was guessed"
	DroppedCloseError     Fact = "Persist has dropped the error of Close"
	AssertsOwnStore       Fact = "the method asks its sink or reader for a type that the judge's lacks"
	// WorksOtherwise shows that a failure depends on the data, and so is not caused by the test's setup alone.
	WorksOtherwise  Fact = "with fewer entries or in a simpler run, Apply, a snapshot and Restore succeed"
	PermissionError Fact = "the error wraps that of a denial"
	NilDereference  Fact = "the panic is at a nil pointer"
	AllowedByRaft   Fact = "the run has ended at an outcome that raft allows"
	// OnlyOtherSeedFails holds if Restore fails only on the snapshot of a process whose packages were initialized with
	// other random numbers.
	OnlyOtherSeedFails Fact = "a process with the usual seeds restores the snapshot of another such process"
)

// Facts about the writes of properties. "They" are the earlier calls of properties, without which the failing property
// holds. An image is the copy of a machine's state that the judge compares.
const (
	WritesAreDiscarded  Fact = "the machine is created as a module, which undoes the writes of properties"
	FailsOnlyAfterEntry Fact = "only an entry, and not a second call, makes the property fail"
	WritesState         Fact = "they write a place that entries write too"
	LeavesValues        Fact = "they leave a written place unlike that of a new machine"
	WritesUnseen        Fact = "they may write what no image has"
)

// Facts about a finding.
const (
	IsFailure     Fact = "it is a failure"
	IsWarning     Fact = "it would be a warning"
	IsViolation   Fact = "it would be a violation"
	ShowsInOutput Fact = "a failure, a reply, a row or a restored snapshot has shown it"
	Frequent      Fact = "it was seen so often that its field is no longer compared"
)

// Facts about a kill or a failing write.
const (
	InTestFile          Fact = "a line of a test file was making the change"
	StoreFailsToOpen    Fact = "the start fails after a kill inside the Open of a store"
	DeniedInRecovery    Fact = "the sandbox has denied an action that a machine without the fault does not try"
	DiffersWhenClean    Fact = "a clean stop before or after the call has such a finding too"
	FailsWhenClean      Fact = "such a stop leads to a failure or a violation"
	OpensStore          Fact = "the change was one of a store's Open"
	NeedsCutInStore     Fact = "it needs a write of a known store to end at a page's end"
	Inconclusive        Fact = "a call hangs without a deadlock, runs out of memory, or only reads the state"
	RestoreRepairs      Fact = "it needs NoSnapshotRestoreOnStart"
	CleanupRemovesFiles Fact = "a cleanup of lockstepFSM removes the machine's files"
)

// Facts about a mismatch between two versions.
const (
	InRollback    Fact = "the old version has got a snapshot of the new one"
	UnusualEntry  Fact = "it needs an entry that no old server may have proposed"
	NewCommand    Fact = "that entry is of a kind that only the new version knows"
	ChangedEffect Fact = "an old entry leaves another value, and the old version writes no snapshots"
)
