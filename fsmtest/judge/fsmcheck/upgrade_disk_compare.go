package fsmcheck

import (
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// diskCause is that of all differences after a start. One forgotten migration shows in many tables and replies.
const diskCause = "the old folder"

const skippedRestoreHint = "This start has no Restore."

// compareWithPeers returns the mismatches that a start has with all of its peers: its failure, or else those in its last
// snapshot and then those in its replies.
func (d *oldDiskTrial) compareWithPeers(start *diskStart) (common []*mismatch) {
	for _, entries := range slices.Compact([]int{d.script.Cut, d.script.Lag, 0}) {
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

// sharedMismatches returns the mismatches with one peer whose places also differ from another peer.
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

		// If the peers disagree, a third value may be as good as theirs. No value at all is not.
		if d := m.difference; d.Before != nil && !isSameImage(d.After, second[i].difference.After) {
			m.rule = oldDiskMayDiffer
		}
		shared = append(shared, m)
	}
	return shared
}

// compareWithPeer returns the mismatches between a start and the peer whose snapshot has so many entries.
func (d *oldDiskTrial) compareWithPeer(start *diskStart, entries int) []*mismatch {
	run, peer, end := start.run, d.peer(entries), len(d.script.Entries)
	role := fmt.Sprint("peer ", entries)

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

// differencesFromPeer returns the differences from the image of a peer. Only the peers show what is noise: a migration that
// varies is a defect.
func (d *oldDiskTrial) differencesFromPeer(group, role string, own, ofPeer *image.Image) []image.Difference {
	if own == nil || ofPeer == nil {
		return nil
	}
	d.observe(group, role, ofPeer)
	return slices.DeleteFunc(image.Distinct(own, ofPeer), func(diff image.Difference) bool {
		return d.isNoise(group, diff)
	})
}

// comparePeerStates compares what the last snapshots of a start and of a peer restore.
func (d *oldDiskTrial) comparePeerStates(start *diskStart, role string, own, other *restoredMachine) (found []*mismatch) {
	add := func(diff image.Difference, isCertain bool) {
		m := d.differenceOf(start.rule(), diff)
		m.script = d.script
		m.cause = diskCause
		if !isCertain {
			m.rule = oldDiskMayDiffer
		}
		found = append(found, m)
	}

	for _, diff := range slices.DeleteFunc(d.differencesFromPeer(d.new.name, role, own.state, other.state), d.new.noise.has) {
		isOldRow := isBinaryRow(diff.Before) && slices.Contains(textsOf(d.oldRun.End), diff.Before.Text)
		add(diff, !isOldRow || !d.isReencoded(diff))
	}

	if !d.new.hasUnreadState() || !d.bytesDiffer(role, own.saved, other.saved) {
		return found
	}

	diff := bytesDifference(own.saved, other.saved)
	isText, hasLoss := isPlainText(diff.After.Text), d.lostWord(diff, diff.After.Text) != ""
	switch {
	case slices.ContainsFunc(found, func(m *mismatch) bool { return m.difference.After != nil }): // that explains it
	case hasLoss: // the copy of a database keeps deleted words in its free pages
		add(diff, isText || !d.new.survey.Database)
	case found == nil && (isText || !d.new.survey.Database):
		// Equal memory may be encoded otherwise, an archive has times, and a longer one may have a leftover file.
		add(diff, isText && !d.new.savesMemory() && len(own.saved) <= len(other.saved)+lengthSlack)
	}
	return found
}

// bytesDiffer reports whether two snapshots differ in more than their order, which may be that of a map.
func (d *oldDiskTrial) bytesDiffer(role string, own, ofPeer []byte) bool {
	counts := func(saved []byte) *image.Image {
		return image.NewLeaf(image.Quoted, fmt.Sprint(histogramOf(saved)), false)
	}
	return own != nil && ofPeer != nil && len(d.differencesFromPeer(bytesArea, role, counts(own), counts(ofPeer))) > 0
}

// comparePeerReplies returns a mismatch for each later entry whose reply differs from a peer's.
func (d *oldDiskTrial) comparePeerReplies(start *diskStart, role string, peer *runResult) (found []*mismatch) {
	for at := d.script.Cut; at < len(d.script.Entries); at++ {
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

// isMigrationRecord reports whether m is a value that new nodes lack, and that a start on the old disk leaves without any
// entry too: the record of a migration, or its backup. The verdict then names it.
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
		d.ledger.caveat("on the old disk, some of " + m.subject + " was not compared, since it differs without any entry")
	}
	return is
}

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
