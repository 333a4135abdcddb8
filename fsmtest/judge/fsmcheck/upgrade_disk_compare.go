package fsmcheck

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file compares a node that was upgraded on its old disk with its peers. A peer is a node of the new version that
// began with an empty folder, and has restored an old snapshot or applied the whole log. Only failures, replies and the
// last snapshots are compared. In each image.Difference, Before is the upgraded node's value, and After the peer's.

// diskCause is the mismatch.cause of all differences after such a start, so that they share one report. One forgotten
// migration shows in many tables and replies.
const diskCause = "the old folder"

const skippedRestoreHint = "This start has no Restore."

// compareWithPeers returns the mismatches that a start has with all of its peers: its failure, or else the differences
// in its last snapshot and in its replies.
func (d *oldDiskTrial) compareWithPeers(start *diskStart) (common []*mismatch) {
	for _, entries := range slices.Compact([]int{d.script.SnapshotAt, d.script.LaggingAt, 0}) {
		if d.peer(entries) == nil {
			continue
		}
		if found := d.compareWithPeer(start, entries); common == nil {
			common = found
		} else {
			common = sharedMismatches(common, found)
		}
		if len(common) == 0 {
			return nil
		}
	}

	for _, m := range common {
		if start.skipsRestore && start.snapshot != nil {
			m.hint = skippedRestoreHint
		}
	}
	return slices.DeleteFunc(common, d.isMigrationRecord)
}

// sharedMismatches takes the mismatches with two peers, and returns those of the first whose places also differ from
// the second.
func sharedMismatches(first, second []*mismatch) (shared []*mismatch) {
	for _, m := range first {
		i := slices.IndexFunc(second, func(other *mismatch) bool {
			if m.difference.Path != "" {
				return other.difference.Path != "" && areNested(m.difference.Path, other.difference.Path)
			}
			return other.subject == m.subject && len(other.script.Entries) == len(m.script.Entries)
		})
		if i < 0 {
			continue
		}

		// If the peers disagree with each other, a third value may be as good as theirs, so it only warns. An absent
		// value is still a violation.
		if d := m.difference; d.Before != nil && !isSameImage(d.After, second[i].difference.After) {
			m.rule = oldDiskMayDiffer
		}
		shared = append(shared, m)
	}
	return shared
}

// compareWithPeer returns the mismatches between a start and the peer that has restored a snapshot of so many entries.
func (d *oldDiskTrial) compareWithPeer(start *diskStart, entries int) []*mismatch {
	run, peer, end := start.run, d.peer(entries), len(d.script.Entries)
	role := fmt.Sprint("peer ", entries)

	// A failure counts only if the peer does not have it too. That includes a last snapshot that cannot be restored.
	f := run.failure
	if f != nil && peer.failure != nil && f.Method == peer.failure.Method && f.At == peer.failure.At {
		f = nil
	}
	own, other := d.restore(d.new, run.Final, end), d.restore(d.new, peer.Final, end)
	if f == nil && own.state == nil && other.state != nil {
		f = own.failure
	}
	if f != nil {
		m := d.failureOf(d.new, start.rule(), f)
		m.script = d.script
		return []*mismatch{m}
	}

	return append(d.comparePeerStates(start, role, own, other), d.comparePeerReplies(start, role, peer)...)
}

// differencesFromPeer returns the differences between an image of the upgraded node and the same image of a peer. Only
// the peer's image is recorded for learning what is nondeterministic, since a migration with varying results is a
// defect.
func (d *oldDiskTrial) differencesFromPeer(group, role string, own, ofPeer *image.Image) []image.Difference {
	if own == nil || ofPeer == nil {
		return nil
	}
	d.observe(group, role, ofPeer)
	return slices.DeleteFunc(image.Distinct(own, ofPeer), func(diff image.Difference) bool {
		return d.isNoise(group, diff)
	})
}

// comparePeerStates compares the states that the last snapshots of a start and of a peer restore.
func (d *oldDiskTrial) comparePeerStates(start *diskStart, role string,
	own, other *restoredMachine) (found []*mismatch) {
	add := func(diff image.Difference, isCertain bool) {
		m := d.differenceOf(start.rule(), diff)
		m.script = d.script
		m.cause = diskCause
		if !isCertain {
			m.rule = oldDiskMayDiffer
		}
		found = append(found, m)
	}

	// A binary row that is still as the old version wrote it may hold the same value in an older encoding.
	differences := d.differencesFromPeer(d.new.name, role, own.state, other.state)
	for _, diff := range slices.DeleteFunc(differences, d.new.noise.has) {
		isOldRow := isBinaryRow(diff.Before) && slices.Contains(textsOf(d.oldRun.End), diff.Before.Text)
		add(diff, !isOldRow || !d.isReencoded(diff))
	}

	// State that cannot be read shows only in the bytes of the snapshots.
	if !d.new.hasUnreadState() || !d.bytesDiffer(role, own.saved, other.saved) {
		return found
	}

	diff := bytesDifference(own.saved, other.saved)
	isText, hasLoss := isPlainText(diff.After.Text), d.lostWord(diff, diff.After.Text) != ""
	switch {
	case slices.ContainsFunc(found, func(m *mismatch) bool { return m.difference.After != nil }): // these explain it
	case hasLoss: // uncertain for a copied database file, which keeps deleted words in its free pages
		add(diff, isText || !d.new.survey.Database)
	case found == nil && (isText || !d.new.survey.Database):
		// Most such differences are uncertain. Equal memory may be encoded differently, an archive has timestamps, and
		// a longer archive may have a leftover file.
		add(diff, isText && !d.new.savesMemory() && len(own.saved) <= len(other.saved)+lengthSlack)
	}
	return found
}

// bytesDiffer reports whether two snapshots differ in more than the order of their bytes, which may follow the order of
// a map.
func (d *oldDiskTrial) bytesDiffer(role string, own, ofPeer []byte) bool {
	counts := func(saved []byte) *image.Image {
		return image.NewLeaf(image.Quoted, fmt.Sprint(histogramOf(saved)), false)
	}
	return own != nil && ofPeer != nil && len(d.differencesFromPeer(bytesArea, role, counts(own), counts(ofPeer))) > 0
}

// comparePeerReplies returns a mismatch for each later entry whose reply differs from a peer's.
func (d *oldDiskTrial) comparePeerReplies(start *diskStart, role string, peer *runResult) (found []*mismatch) {
	for at := d.script.SnapshotAt; at < len(d.script.Entries); at++ {
		e := d.script.Entries[at]
		own, other := d.normalize(start.run.Replies[at].Value), d.normalize(peer.Replies[at].Value)

		m := &mismatch{rule: start.rule(), subject: accept.Replies, cause: diskCause, script: d.script.UpTo(at + 1)}
		for _, diff := range slices.DeleteFunc(d.differencesFromPeer(replyGroup(e), role, own, other), d.isReencoded) {
			m.lines = append(m.lines, d.differenceText(m.rule, replyPlace(d.script, at, diff.Path), diff))
		}
		if m.lines != nil && !e.IsConfiguration() {
			found = append(found, m)
		}
	}
	return found
}

// isMigrationRecord reports whether m is a value that the peers lack, and that a start on the old disk also leaves
// without any entry. Examples are the record of a migration, and its backup. Such a value is not compared, and a caveat
// names it.
func (d *oldDiskTrial) isMigrationRecord(m *mismatch) bool {
	isExtra := func(diff image.Difference) bool {
		return diff.Path == m.difference.Path && diff.Before != nil && (diff.After == nil || diff.After.Zero)
	}
	if !isExtra(m.difference) {
		return false
	}
	if d.emptyDiskDiffs == nil {
		d.emptyDiskDiffs = new(d.findEmptyDiskDiffs())
	}

	is := slices.ContainsFunc(*d.emptyDiskDiffs, isExtra)
	if is {
		d.ledger.caveat("on the old disk, some of " + m.subject +
			" was not compared, since it differs without any entry")
	}
	return is
}

// findEmptyDiskDiffs returns the differences between a node that was upgraded on its old disk and a new node, both
// without any entry.
func (p *versionPair) findEmptyDiskDiffs() []image.Difference {
	defer p.clearAbandoned() // raft takes no such snapshot, so a failure does not count
	if p.new.emptySnapshot().Final == nil {
		return nil
	}

	d := &oldDiskTrial{upgradeTrial: p.newTrial(script{}, settings{}), peers: map[int]*runResult{}}
	start := d.startAfter(p.old, nil, stopFor(nil))
	if start.run == nil {
		return nil
	}
	return d.compare(p.new, "", d.restore(p.new, start.run.Final, 0), d.restore(p.new, d.peer(0).Final, 0))
}
