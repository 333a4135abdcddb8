package fsmcheck

import "github.com/lockstep-raft/lockstep/goprogram/module/accept"

// upgradeRule is one way in which the old and the new version of a machine can disagree, with the texts of its report.
// This file declares all of them, and the manual's table of findings in an upgrade is generated from it.
type upgradeRule struct {
	// check is the rule's name in a //lockstep:accept directive.
	check accept.Check
	stage upgradeStage
	// onlyWarns is set if a mismatch is only a warning. Upgrade.FailOnRollback overrules that for a rollback.
	onlyWarns bool
	// headline says what is wrong. The place or the failure follows it.
	headline string
	// sides follow the two values of a difference.
	sides  [2]string
	advice string
}

// upgradeStage is the part of an upgradeTrial in which a mismatch shows.
type upgradeStage int

const (
	// inOldLog applies the entries before the upgrade on both versions.
	inOldLog upgradeStage = iota
	// atUpgrade restores both versions' snapshots of those entries.
	atUpgrade
	// afterUpgrade applies further entries on the new version.
	afterUpgrade
	// inRollback restores the new version's snapshots into the old version.
	inRollback
	// onOldDisk starts the new version on the old version's files. It is a separate oldDiskTrial.
	onOldDisk
)

var (
	versionSides  = [2]string{"in the old version", "in the new one"}
	diskSides     = [2]string{"from the old disk", "on a new node"}
	snapshotSides = [2]string{"from the old snapshot", "from the log"}
)

const (
	divergenceAdvice = "A node that restores the old snapshot then differs from a node that replays the log. " +
		"Migrate old snapshots in Restore, and let old entries keep their effect."
	unusualAdvice = "This needs an entry that the old version's tests lack, or that it has always refused. " +
		"If your server proposes such an entry, the versions diverge."
	rollbackAdvice = "A node cannot return to the old version once it has such a snapshot, " +
		"and an old follower cannot catch up from a new leader."
)

// The violations.
var (
	outcomeChanges = &upgradeRule{check: accept.Outcome, stage: inOldLog, sides: versionSides,
		headline: "Apply refuses an old entry in only one of the versions",
		advice: "Nodes diverge in a rolling upgrade, and when a restart replays the log. " +
			"Let a new field or kind of command ask for the new rule."}
	oldLogFails = &upgradeRule{check: accept.OldData, stage: inOldLog,
		headline: "the new version fails on an old log",
		advice:   "An upgraded node replays the entries after its last snapshot."}
	oldSnapshotFails = &upgradeRule{check: accept.OldData, stage: atUpgrade,
		headline: "the new version cannot restore an old snapshot",
		advice:   "An upgraded node would not start. Keep reading the old format in Restore."}
	stateDiffers = &upgradeRule{check: accept.Upgrade, stage: atUpgrade, sides: snapshotSides,
		headline: "the new version gets different states from an old snapshot and from its log",
		advice:   divergenceAdvice}
	dataIsLost = &upgradeRule{check: accept.LostData, stage: atUpgrade, sides: versionSides,
		headline: "the new version loses data of an old snapshot",
		advice:   "The text is nowhere in the new state. Look for a removed field, or a changed name or tag."}
	upgradedFails = &upgradeRule{check: accept.OldData, stage: afterUpgrade,
		headline: "an old snapshot makes the new version fail",
		advice:   "Restore must also set up what old snapshots lack, such as a new map or index."}
	oldDataIsInvalid = &upgradeRule{check: accept.OldData, stage: afterUpgrade,
		headline: "a property of the new version does not hold for old data",
		advice:   "Old entries and snapshots may lack a field that new ones have."}
	repliesDiffer = &upgradeRule{check: accept.Upgrade, stage: afterUpgrade, sides: snapshotSides,
		headline: "upgraded nodes differ after an old snapshot", advice: divergenceAdvice}
	statesDrift = &upgradeRule{check: accept.Upgrade, stage: afterUpgrade, sides: snapshotSides,
		headline: "upgraded nodes drift apart after an old snapshot", advice: divergenceAdvice}
)

// The starts on the old disk.
var (
	oldDiskDiffers = &upgradeRule{check: accept.OldDisk, stage: onOldDisk, sides: diskSides,
		headline: "on the old version's disk, the new one differs from other nodes",
		advice: "An upgraded node keeps its files. Migrate them at the start, or keep reading their format. " +
			"If your server or a separate tool migrates or removes them, call that code in lockstepFSM."}
	killedStartDiffers = &upgradeRule{check: accept.InterruptedUpgrade, stage: onOldDisk, sides: diskSides,
		headline: "after a crash on the old version's disk, the new one differs from other nodes",
		advice: "Without the crash, the upgrade works. Make the migration atomic, together with its version mark, " +
			"or safe to repeat. If your server repairs it at the next start, call that code in lockstepFSM."}
	killedOldDiffers = &upgradeRule{check: accept.InterruptedUpgrade, stage: onOldDisk, sides: diskSides,
		headline: "on the disk of an old version that was killed, the new one differs from other nodes",
		advice: "After a clean stop, the upgrade works. Keep reading the files that only a crash leaves, such as a " +
			"journal. That is needless if each node is sure to close its machine before it is upgraded."}
	oldDiskMayDiffer = &upgradeRule{check: accept.NewState, stage: onOldDisk, onlyWarns: true, sides: diskSides,
		headline: "on the old version's disk, the new one may differ from other nodes",
		advice: "No reply showed it. It may only be another encoding, a leftover file, or new state in which " +
			"other nodes differ too."}
)

// The warnings.
var (
	replyChanges = &upgradeRule{check: accept.ChangedReply, stage: inOldLog, onlyWarns: true, sides: versionSides,
		headline: "the versions differ on an old entry",
		advice:   "During a rolling upgrade, a client may get either reply."}
	// effectDiffers is for an old version without snapshots. Only a snapshot could show whether the two values mean the
	// same, so this rule leaves the upgrade undecided.
	effectDiffers = &upgradeRule{check: accept.Upgrade, stage: inOldLog, onlyWarns: true, sides: versionSides,
		headline: "the versions get different states from an old log",
		advice:   "Nodes diverge in a rolling upgrade, unless the new version only stores the same data in another way."}
	newStateDiffers = &upgradeRule{check: accept.NewState, stage: atUpgrade, onlyWarns: true, sides: snapshotSides,
		headline: "state that only the new version has differs after an old snapshot",
		advice:   "Nodes differ there, by the index of their last old snapshot. No command or reader may rely on it."}
	emptyStateDiffers = &upgradeRule{check: accept.NewState, stage: atUpgrade, onlyWarns: true, sides: snapshotSides,
		headline: "a value that no entry has written differs after an old snapshot",
		advice:   "That is harmless for the number of a format, but not for a changed default."}
	encodingDiffers = &upgradeRule{check: accept.NewState, stage: atUpgrade, onlyWarns: true, sides: snapshotSides,
		headline: "bytes of an unknown format differ after an old snapshot",
		advice:   "Check that the new version decodes both to the same value."}
	valueIsLost = &upgradeRule{check: accept.LostValue, stage: atUpgrade, onlyWarns: true, sides: versionSides,
		headline: "the new version may lose a value of an old snapshot",
		advice:   "It may also have moved or converted the value."}
	newIsStricter = &upgradeRule{check: accept.UnusualEntry, stage: afterUpgrade, onlyWarns: true, sides: versionSides,
		headline: "the old version accepts a new entry that the new one refuses",
		advice:   "If a leader proposes it during a rolling upgrade, the nodes diverge."}
	newEntryFails = &upgradeRule{check: accept.UnusualEntry, stage: afterUpgrade, onlyWarns: true,
		headline: "old entries make a new one fail",
		advice: "It does not fail on a machine that starts empty. After the old entries and a Restore, " +
			"the state may lack something that it needs, such as a field, a map or a bucket."}
	rollbackFails = &upgradeRule{check: accept.Rollback, stage: inRollback, onlyWarns: true,
		headline: "a rollback fails, since the old version cannot restore a new snapshot", advice: rollbackAdvice}
	rollbackDiffers = &upgradeRule{check: accept.Rollback, stage: inRollback, onlyWarns: true,
		sides:    [2]string{"before the upgrade", "after the rollback"},
		headline: "a rollback changes the old version's state", advice: rollbackAdvice}
)
