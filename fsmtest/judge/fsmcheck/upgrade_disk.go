package fsmcheck

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// oldDiskTrial judges a node that keeps its folder in an upgrade. The old version applies the script's first SnapshotAt
// entries, the old log, and stops. The new version then starts on the same files, and applies the later entries. On the
// way, the old version takes a snapshot after the first LaggingAt entries, unless those have no command.
//
//	old log ─▶ old version ─▶ folder ─▶ new version: start, perhaps a kill and a restart ─▶ later entries
//
// The upgraded node may keep its files, rebuild them from the log, or restore its snapshot. So it is compared with a
// peer for each way: a node of the new version that begins with an empty folder, and restores an old snapshot or
// applies the whole log. Only a difference from all peers counts.
type oldDiskTrial struct {
	*upgradeTrial
	// peers has the runs of the peers, by the number of entries in the snapshot that each restores. A run is nil if the
	// old version has written no such snapshot.
	peers map[int]*runResult
	// skipsRestore is set if the new version starts with NoSnapshotRestoreOnStart.
	skipsRestore bool
}

// diskStart is the first start of the new version on a folder.
type diskStart struct {
	// kill says where a process is killed, and is nil for a clean start. InShutdown kills the old version, InRestart
	// the start of the new one, and InApply its first entry, which may migrate the files lazily.
	kill *check.Fault
	// snapshot is the snapshot in raft's store, or nil.
	snapshot     []byte
	skipsRestore bool
	// isDoubtful is set if the server may never start with this value of skipsRestore.
	isDoubtful bool

	// run is the run of the new version. It is nil if that has not started.
	run *runResult
	// whyUnjudged says why the start could not be judged, or is "".
	whyUnjudged string
}

// noOldFiles is the only value of whyUnjudged that a machine may have by design.
const noOldFiles = "the old machine left no files in t.TempDir"

func (p *versionPair) newOldDisk(s script, how settings) *oldDiskTrial {
	d := &oldDiskTrial{upgradeTrial: p.newTrial(s, how), peers: map[int]*runResult{},
		skipsRestore: p.new.skipsRestore()}
	d.oldRun = d.runFrom(d.old, nil, 0, s.SnapshotAt)
	return d
}

// oldDisks returns a trial of the script for each value of NoSnapshotRestoreOnStart with which the new version may
// start.
func (p *versionPair) oldDisks(s script) []*oldDiskTrial {
	disks := []*oldDiskTrial{p.newOldDisk(s, settings{})}
	if p.new.triesBothStarts() && s.UpTo(s.LaggingAt).Commands() > 0 {
		disks = append(disks, disks[0].withOtherStart())
	}
	return disks
}

func (d *oldDiskTrial) withOtherStart() *oldDiskTrial {
	other := d.newOldDisk(d.script, d.settings)
	other.skipsRestore = !d.skipsRestore
	return other
}

// otherStartFails reports whether the last start also fails with the opposite value of NoSnapshotRestoreOnStart.
func (d *oldDiskTrial) otherStartFails() bool {
	other := d.withOtherStart()
	other.start = other.startAfter(d.old, d.start.kill, stopFor(d.start.kill))
	counts := func(m *mismatch) bool { return !m.rule.onlyWarns && other.add(m) }
	return other.start.whyUnjudged == "" && slices.ContainsFunc(other.compareWithPeers(other.start), counts)
}

// judgeStart runs one start on the old disk, and returns the trial with its mismatches. kill may be nil.
func (d *oldDiskTrial) judgeStart(kill *check.Fault) *upgradeTrial {
	d.found = nil
	d.start = d.startAfter(d.old, kill, stopFor(kill))
	if d.start.whyUnjudged != "" {
		return d.upgradeTrial
	}

	found := d.compareWithPeers(d.start)
	if len(found) > 0 && d.start.snapshot != nil {
		d.start.isDoubtful = d.new.doubtsStart(d.skipsRestore, d.otherStartFails)
	}

	for _, m := range found {
		isAccepted := !d.add(m) && d.abandoned() == nil
		if isAccepted && m.failedCall != nil {
			d.ledger.caveat("on the old disk, no state was compared after an accepted failure of " + m.subject)
		}
	}

	// A start that cannot be judged has no mismatches.
	if len(d.found) > 0 {
		d.dropOtherCauses()
	}
	if a := d.abandoned(); a != nil {
		d.start.whyUnjudged = a.reason
	}
	if d.start.whyUnjudged != "" {
		d.found = nil
	}

	// Uncertain differences beside a certain one are likely its consequences.
	if d.has(d.start.rule()) {
		d.found = slices.DeleteFunc(d.found, func(m *mismatch) bool { return m.rule == oldDiskMayDiffer })
	}
	return d.upgradeTrial
}

// dropOtherCauses removes the mismatches that the upgrade has not caused. If the start as a whole says nothing about
// the upgrade, it sets whyUnjudged.
func (d *oldDiskTrial) dropOtherCauses() {
	start, f := d.start, d.start.run.failure
	failsToStart := f != nil && (f.Op == protocol.New || f.Op == protocol.Restore)
	switch {
	case start.run.hasInterruption(session.Interruption.IsInTestFile):
		start.whyUnjudged = unjudgedFaults[policy.InTestFile]
		return
	case failsToStart && start.run.hasInterruption(opensStore):
		start.whyUnjudged = unjudgedFaults[policy.StoreFailsToOpen]
		return
	case f.Is(session.Unreadable, session.OutOfMemory), f.HasHung() && start.kill != nil:
		start.whyUnjudged = d.new.failureText(f) // after a kill, it may wait for a lock to expire
		return
	}

	// If the new version does the same on a disk that it has written itself, the checks of restarts and crashes report
	// that.
	stop := stopFor(start.kill)
	if own := d.startAfter(d.new, start.kill, stop); own.whyUnjudged == "" && d.isExplainedBy(own) {
		start.whyUnjudged = "the new version differs after such a start on its own disk too"
		return
	}

	// No migration can repair what the old version loses in any crash.
	if d.has(killedOldDiffers) {
		recovery := start.recovery(d.script, d.script.SnapshotAt)
		recovery.SkipsRestore = d.old.skipsRestore()
		recovered := d.startAfter(d.old, nil, stop, recovery, session.Shutdown{})
		if recovered.whyUnjudged != "" || d.isExplainedBy(recovered) {
			start.whyUnjudged = "the old version does not recover from a kill either"
		}
	}
}

// isExplainedBy removes the mismatches that a control start has too, and no less badly. It reports whether none is
// left.
func (d *oldDiskTrial) isExplainedBy(control *diskStart) bool {
	for _, other := range d.compareWithPeers(control) {
		d.found = slices.DeleteFunc(d.found, func(m *mismatch) bool {
			isWorse := (m.isLoss() && !other.isLoss()) || (other.rule.onlyWarns && !m.rule.onlyWarns)
			return m.subject == other.subject && !isWorse
		})
	}
	return len(d.found) == 0
}

// isLoss reports whether the upgraded node lacks a value that its peers have.
func (m *mismatch) isLoss() bool {
	d := m.difference
	return d.After != nil && (d.Before == nil || d.Before.Zero)
}

func killsOld(kill *check.Fault) bool { return kill != nil && kill.In == check.InShutdown }

// stopFor returns the operation that ends the process which has written the folder: a kill, or a clean shutdown. kill
// may be nil.
func stopFor(kill *check.Fault) session.Op {
	if killsOld(kill) {
		return session.Interrupt{Op: session.Sleep(0), By: session.Kill}
	}
	return session.Shutdown{}
}

// startAfter lets the version writer apply the old log and run the operations in stop. It then runs the new version on
// the same folder.
func (d *oldDiskTrial) startAfter(writer *version, kill *check.Fault, stop ...session.Op) *diskStart {
	start := &diskStart{kill: kill, skipsRestore: d.skipsRestore}
	start.snapshot, start.whyUnjudged = d.writeFolder(writer, stop)
	if a := d.abandoned(); a != nil {
		start.whyUnjudged = a.reason
	}
	if start.whyUnjudged != "" {
		return start
	}

	folders := d.new.countFolders()
	how := d.settings
	how.WatchesChanges = d.new.whyNoFaults() == ""
	d.new.inNewProcesses(func() { start.run = d.new.execute(how, append(start.ops(d.script), d.finalOps()...)...) })
	d.new.clearAbandoned() // the peers show whose fault a failure is
	d.denials = d.denials.with(start.run)
	if d.new.countFolders() > folders {
		d.ledger.caveat("the new lockstepFSM calls t.TempDir more often, so it may not have found the old files")
	}
	return start
}

// countFolders returns the number of folders that t.TempDir has created.
func (v *version) countFolders() int {
	folders, _ := os.ReadDir(v.host.Folder) // it is only for a caveat
	return len(folders)
}

// writeFolder lets v apply the old log, and returns its snapshot, if any. It does so right in the new version's folder,
// since files may contain their own paths.
func (d *oldDiskTrial) writeFolder(v *version, stop check.Ops) (snapshot []byte, whyUnjudged string) {
	d.new.host.Stop()
	writer := v.search.newRunner(v.ctx, d.new.host.Dir)
	writer.baseline = v.baseline
	writer.job = v.job
	defer writer.host.Stop()

	s := d.script
	ops := append(check.Ops{session.Open{}}, s.Apply(0, s.LaggingAt)...)
	if s.UpTo(s.LaggingAt).Commands() > 0 {
		ops = append(ops, session.FinalSnapshot{})
	}
	run := writer.execute(d.settings, slices.Concat(ops, s.Apply(s.LaggingAt, s.SnapshotAt), stop)...)
	d.denials = d.denials.with(run)

	switch {
	case writer.abandoned.is(fatal):
		v.abandon(writer.abandoned)
	case run.failure != nil:
		whyUnjudged = "in the old version, " + d.new.failureText(run.failure)
	case run.CleanupFailed:
		whyUnjudged = "a cleanup of the old machine crashed or hung"
	case !hasFiles(writer.host.Folder):
		whyUnjudged = noOldFiles
	}
	return run.Final, whyUnjudged
}

func hasFiles(folder string) (has bool) {
	_ = filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error { // it returns no error
		has = has || err != nil || !entry.IsDir()
		return nil
	})
	return has
}

// ops returns the operations of the new version: its start, and the later entries. The start and the first entry can be
// killed. A clean start only lists the points at which that could happen.
func (start *diskStart) ops(s script) check.Ops {
	ops := append(clockAt(s, s.SnapshotAt), session.StoredSnapshot(start.snapshot))
	interrupt := func(in check.Call, op session.Op, committed int) {
		again := start.recovery(s, committed)
		switch kill := start.kill; {
		case kill == nil:
			ops = append(ops, session.Interrupt{Op: op})
		case kill.In != in:
			ops = append(ops, op)
		case kill.Tears:
			ops = append(ops, session.Interrupt{Op: op, At: kill.At, By: session.TearAndKill}, again)
		default:
			ops = append(ops, session.Interrupt{Op: op, At: kill.At, By: session.Kill}, again)
		}
	}

	interrupt(check.InRestart, start.recovery(s, s.SnapshotAt), s.SnapshotAt)
	if s.SnapshotAt < len(s.Entries) {
		interrupt(check.InApply, s.Apply(s.SnapshotAt, s.SnapshotAt+1)[0], s.SnapshotAt+1)
	}
	return append(ops, s.Apply(s.SnapshotAt+1, len(s.Entries))...)
}

// recovery returns the operation that starts a node whose log has so many committed entries.
func (start *diskStart) recovery(s script, entries int) session.Recover {
	return session.Recover{Log: s.Entries[:entries], Cut: s.LaggingAt, SkipsRestore: start.skipsRestore}
}

// clockAt returns the operation that sets the clock for a run that begins after so many entries. It returns none for 0.
func clockAt(s script, entries int) check.Ops {
	if entries == 0 {
		return nil
	}
	return check.Ops{session.AdvanceClock(s.Entries[entries-1].AppendedAt)}
}

// finalOps returns the operations that observe a node at the end. They do not read its database, in which a lazy
// migration leaves old rows. Properties come last, since they may write.
func (d *oldDiskTrial) finalOps() (ops check.Ops) {
	if !d.new.program.NeverSnapshots {
		ops = append(ops, session.FinalSnapshot{})
	}
	if d.new.hasProperties() {
		ops = append(ops, session.Properties{}, session.Properties{AtRest: true})
	}
	return ops
}

// peer returns the run of a node with an empty folder that restores the old version's snapshot of so many entries, and
// applies the rest. For 0, the node applies the whole log. It returns nil if there is no such snapshot.
func (d *oldDiskTrial) peer(entries int) *runResult {
	if run, ok := d.peers[entries]; ok {
		return run
	}
	d.peers[entries] = nil

	ops := append(check.Ops{session.Open{}}, clockAt(d.script, entries)...)
	if entries > 0 {
		saved := d.oldRun.Final
		if entries < d.script.SnapshotAt {
			saved = d.runFrom(d.old, nil, 0, entries).Final
		}
		if saved == nil {
			return nil
		}
		ops = append(ops, session.Restore{Data: saved})
	}

	run := d.new.executeTolerant(d.settings,
		slices.Concat(ops, d.script.Apply(entries, len(d.script.Entries)), d.finalOps()))
	d.noteVariations(run)
	d.peers[entries] = run
	return run
}

// rule returns the kind of violation that a mismatch after this start is.
func (start *diskStart) rule() *upgradeRule {
	switch {
	case killsOld(start.kill):
		return killedOldDiffers
	case start.kill != nil:
		return killedStartDiffers
	}
	return oldDiskDiffers
}

// acceptedAs returns the checks whose directives cover a mismatch of the start.
func (start *diskStart) acceptedAs(m *mismatch) []accept.Check {
	checks := []accept.Check{start.rule().check, accept.OldDisk, accept.Property}
	if start.kill != nil && !m.isLoss() {
		checks = append(checks, accept.Crash)
	}

	// As after a crash, entries are applied again at a later time. That explains no missing or extra value.
	if m.difference.After != nil && !m.isLoss() {
		checks = append(checks, policy.Causes(accept.Crash)...)
	}
	return checks
}

// print adds the upgrade and the start to the story of a report. The script s may end earlier than the start's run.
func (start *diskStart) print(story *session.Story, s script) {
	story.Print(s.Apply(0, s.LaggingAt)...)
	if start.snapshot != nil {
		story.Print(session.Snapshot{})
	}
	story.Print(s.Apply(s.LaggingAt, s.SnapshotAt)...)
	if killsOld(start.kill) {
		story.Add("the old version is killed, and the new one gets its folder")
	} else {
		story.Add("the old version stops, and the new one gets its folder")
	}

	story.Interruptions = start.run.Interruptions
	story.Print(start.ops(s)...)
}
