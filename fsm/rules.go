package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Rules is the version of the execution semantics. Old rounds must replay to the same outcomes, so any change to a
// status, text, price or default limit needs a new rule set. The rule set is recorded in two places:
//
//   - State.Rules is the cluster's rule set. It governs everything outside canisters.
//   - canisterRecord.Rules is the rule set of the round that installed the canister's module. It governs the canister's
//     execution (canister.Config.Rules), so the module is not compiled again when the cluster moves to a newer rule
//     set.
//
// A log without a charter has Rules1 forever. A charter moves a cluster to newer rules (bootstrap.go).
type Rules = canister.Rules

const (
	// Rules1 are the rules of release 5eaa3a7.
	Rules1 Rules = 1
	// Rules2 changes the following, implemented in the places on the right:
	//
	//	default limits of a new cluster    defaultLimits, below
	//	fuel for copying memory            canister/rules.go
	//	what counts for Limits.TurnFuel    turn.weight, longest.go
	//	gzipped modules                    canister/program/unpack.go
	//	the estimate of compile work       canister/program/work.go
	//	imports for Emscripten             canister/systemapi/emscripten.go
	//	where System API functions trap    canister/systemapi/occasion.go
	//	settings, status, metadata, codes  management.go, management_settings.go, turn.go
	Rules2 Rules = 2
	// Rules3 changes the following:
	//
	//	limits of a new cluster, prices    those of Rules1, with more InstallFuel: defaultLimits, canister/rules.go
	//	changes of limits                  ArgBytes and ModuleBytes do not apply: limits_change.go
	//	a trap after refused growth        its text names the limit: canister/growth.go
	Rules3 Rules = 3
	// Rules4 adds the following, implemented in the places on the right:
	//
	//	cycles                             cycles.go, canister/systemapi/cycles.go
	//	settings, environment variables    settings.go, lowmemory.go, management_create.go
	//	canister history and snapshots     history.go, snapshots.go
	//	cluster-wide state                 parts.go
	//	kinds and fields of messages       round_extra.go
	//	request IDs, calls from web pages  request.go
	//	deposits at the cycles ledger      cyclesledger.go
	//	management methods                 managementMethods4
	Rules4 Rules = 4
	// Rules5 follows the Internet Computer more closely:
	//
	//	cycles after an answer             canister/systemapi/cycles.go
	//	guards of upgrades                 management_install.go, lifecycle.go
	//	the module of an empty canister    placeholder
	//	stop requests time out             stops.go
	//	composite queries: depth, traps    composite.go, canister/composite.go
	//	who gets a data certificate        canister/systemapi/certificate.go
	//	sizes of a new cluster             sizes.go
	//	calls that one execution queues    canister/systemapi/call.go
	//	fuel used before a trap            canister/program/meter_unsaved.go
	//	expired calls are not delivered    turn.takeQueue
	//	version and timer in canister_init roundWork.newLive
	//	new imports, names of methods      canister/systemapi/func.go, call.go
	//	reject codes of management calls   management_errors.go
	//	new code with outstanding calls    command.conforming, snapshots.go
	//	canister versions                  lifecycle.go, stops.go
	//	settings and status                settings_memory.go, management_settings.go, management_status.go
	//	management methods                 managementMethods5
	//	reject texts that canisters read   rejects.go
	//	heartbeats in an idle cluster      heartbeat.go
	//	canister logs, management queries  canisterlog.go, management_query.go
	//	uploads of snapshots               snapshots_upload.go
	//	globals in a snapshot's metadata   snapshots_globals.go
	//	requests after a clock jump        request_clock.go
	Rules5 Rules = 5
	// Rules6 admits larger modules:
	//
	//	ModuleBytes of a new cluster       defaultLimits, below
	//	the compile work of a module       canister/program/work.go
	Rules6 Rules = 6
	// Rules7 bounds the texts of rejects, traps and refusals that sessions keep for retries:
	//
	//	new results                        roundWork.keep
	//	results that are kept already      roundWork.shortenKeptTexts
	Rules7 Rules = 7
	// Rules8 lets the hooks of an upgrade write 2 GiB of stable memory: canister/stable.go.
	Rules8 Rules = 8
	// Rules9 adds guarded upgrades, which the new version's invariants can undo: MessageExtra.Guard, package invariant.
	Rules9 Rules = 9
	// Rules10 makes random numbers secret: the leader puts fresh entropy into each round (entropy.go).
	Rules10 Rules = 10

	// NewestRules is the newest rule set that this program implements.
	NewestRules = Rules10
)

// The first rule set with each change. Code compares with these names, so that a condition says which change it is
// about. Only the tables that exist for each rule set, such as managementMethods4, go by the numbers.
const (
	pageWeightRules      = Rules2 // pages count against Limits.TurnFuel
	rejectCodeRules      = Rules2 // new codes for an empty canister and for an absent management method
	replyTypeRules       = Rules2 // management replies have the types of ManagementInterface
	checkedSettingsRules = Rules2 // a setting that is not stored must have its default value

	installFuelRules    = Rules3 // a new cluster has more InstallFuel
	raisableLimitsRules = Rules3 // ArgBytes and ModuleBytes do not apply to a change of limits

	cyclesRules        = Rules4 // canisters have balances, and the cycles ledger takes deposits
	profileRules       = Rules4 // canisters have stored settings and a history
	partsRules         = Rules4 // the root and the state table have cluster-wide parts
	extendedRoundRules = Rules4 // rounds may have the version extendedRound
	signingRules       = Rules4 // a bootstrap entry carries the secret for signing keys

	agentClockRules         = Rules5 // requests expire by a clock that recovers from jumps
	compositeDepthRules     = Rules5 // a canister may be at work more than maxNested times in a composite query
	conformingInstallRules  = Rules5 // see command.conforming
	conformingSettingsRules = Rules5 // see canisterSettings.conform
	expiredCallRules        = Rules5 // a call that expired in the queue is not delivered
	fullStatusRules         = Rules5 // canister_status reports metadata, chunks and readiness for migration
	idleHeartbeatRules      = Rules5 // heartbeats run in an idle cluster
	largerSizesRules        = Rules5 // a new cluster allows larger calls and query replies
	loadWithCallsRules      = Rules5 // a snapshot can be loaded while calls are outstanding
	logRules                = Rules5 // traps are logged as on the Internet Computer; reinstalling purges the log
	managementCodeRules     = Rules5 // management calls fail with the Internet Computer's codes
	markedPlaceholderRules  = Rules5 // the module of an empty canister has a custom section
	metricsQueryRules       = Rules5 // canister_metrics can be called as a query
	rejectTextRules         = Rules5 // canisters and agents read the Internet Computer's reject texts
	snapshotGlobalsRules    = Rules5 // see request.listedGlobals
	stopTimeoutRules        = Rules5 // stop requests time out
	versionRules            = Rules5 // a canister's version changes as on the Internet Computer

	largerModulesRules = Rules6 // a new cluster allows modules of MaxModuleBytes

	sessionTextRules = Rules7 // SessionReplyBytes also bounds the text that a session keeps

	guardRules = Rules9 // an upgrade may have a Guard

	// EntropyRules is the first rule set whose members can read a round with entropy.
	EntropyRules = Rules10
)

// boundedLimitsRules is the only rule set under which boundLimits lowers the limits of a new cluster.
const boundedLimitsRules = Rules2

// NewestLimits returns the default limits of a cluster bootstrapped under NewestRules.
func NewestLimits() Limits { return defaultLimits(NewestRules) }

// defaultLimits returns the limits of a cluster that is bootstrapped under rules.
func defaultLimits(rules Rules) Limits {
	l := DefaultLimits()
	if rules == boundedLimitsRules {
		boundLimits(&l)
	}
	if rules >= installFuelRules {
		l.Canister.InstallFuel = 40_000_000_000 // moving a Go map of 200 MB through stable memory takes 9 billion
	}
	if rules >= largerModulesRules {
		l.ModuleBytes = MaxModuleBytes // a Go program with a large library has 35 MB
	}
	return l
}

// checkRules returns an error for an invalid rule set, and a *snapshot.VersionError for one newer than this program.
func checkRules(rules Rules) error {
	switch {
	case rules == 0:
		return fmt.Errorf("rule set 0: rule sets are numbered from %d", Rules1)
	case rules > NewestRules:
		return &snapshot.VersionError{What: "the cluster's rule set", Version: uint64(rules), Known: fmt.Sprintf("versions %d to %d", Rules1, NewestRules)}
	}
	return nil
}
