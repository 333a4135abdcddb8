package storedstate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// readFolder takes the most up-to-date usable state from a directory, and notes everything that it leaves out.
func (f *finder) readFolder(source string) error {
	cluster, err := replicadir.ReadCluster(source)
	if err != nil {
		return err
	}
	folders, err := f.survey(source)
	if err != nil {
		return err
	}

	own, foreign := rank(f.candidates, cluster.ID)
	taken, err := f.takeFirst(source, own)
	f.noteLogs(taken)
	for _, folder := range folders {
		f.noteQuarantined(folder.Path, taken)
	}
	if err != nil {
		return err
	}
	f.noteRivals(taken, own, foreign)
	f.noteDiverged(taken, own)
	f.noteCommitted(taken, folders, foreign)
	f.noteMissing(source, cluster, folders, own)
	f.noteLogAbove(source, taken)
	return nil
}

// takeFirst takes the first of the ranked candidates that works, and returns it. After a failure it goes on with other
// folders only: an older checkpoint of the same replica is a choice for the user to make. If none works, it returns the
// first error.
func (f *finder) takeFirst(source string, ranked []candidate) (candidate, error) {
	hasLog := slices.ContainsFunc(ranked, candidate.isLog)
	switch {
	case !hasLog && f.otherVersion() != nil:
		return candidate{}, f.otherVersion()
	case !hasLog && f.needsLog():
		return candidate{}, f.errNoLog(source)
	case len(ranked) == 0 && len(f.unusable) == 0 && len(f.running) > 0:
		return candidate{}, fmt.Errorf("%s is in use and has no checkpoint yet: stop it, or use a file of cluster backup",
			source)
	case len(ranked) == 0:
		return candidate{}, f.noneOpens(source)
	}
	ranked = f.suitable(ranked)

	var first error
	furthest := ranked[0].position
	for len(ranked) > 0 {
		c := ranked[0]
		ranked = slices.DeleteFunc(ranked, func(other candidate) bool { return other.folder == c.folder || other.index == 0 })
		err := f.take(c, c.position == furthest)
		if err == nil && len(ranked) > 0 && f.LogRounds == 0 {
			f.Progress("verifying " + f.Checkpoint)
			_, err = snapshot.Verify(f.Checkpoint, fsm.Hashing())
		}
		if err == nil {
			return c, nil
		}
		first = cmp.Or(first, err)
		if errors.Is(err, timeline.ErrAmbiguous) { // a shorter log would only hide a candidate
			break
		}
		corrupt := IsCorrupt(err) || errors.Is(err, timeline.ErrStart)
		if corrupt && len(ranked) > 0 {
			f.damaged[c.folder] = true
			f.noteCorrupt("skipped %s: %v", c.folder, err)
		}
		if !corrupt && !f.rewinds() { // for example, the scratch folder is full
			return candidate{}, err
		}
	}
	return candidate{}, first
}

// suitable returns the ranked candidates that can meet Options.To and Options.Backup, in their order.
func (f *finder) suitable(ranked []candidate) []candidate {
	// Logs that end in the same term agree on every entry that they share, so each gives the same round.
	newestLog := slices.IndexFunc(ranked, candidate.isLog)
	var found []candidate
	for _, c := range ranked {
		isCurrentLog := c.isLog() && c.term == ranked[newestLog].term
		isAsked := !c.isLog() && !f.needsLog() && c.round == f.To.Round
		hasOwnLog := slices.ContainsFunc(ranked, func(o candidate) bool { return o.isLog() && o.folder == c.folder })
		if !f.rewinds() || isCurrentLog || (isAsked && !hasOwnLog) {
			found = append(found, c)
		}
	}

	if found == nil { // checkRound names the round that they have
		return slices.Clone(ranked)
	}
	return found
}

// take makes a candidate's state the result. isFurthest reports whether no candidate is more up to date.
func (f *finder) take(c candidate, isFurthest bool) error {
	f.Checkpoint, f.From, f.LogRounds, f.Differs, f.replica = c.checkpoint, c.checkpoint, 0, 0, ""
	if err := f.ctx.Err(); err != nil || !c.isLog() {
		return err
	}
	f.replica = c.folder
	return f.readLog(c.folder, isFurthest)
}
