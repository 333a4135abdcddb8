package twin

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file runs the first half of a trial: it takes a snapshot on the original, restores it into another instance, and
// compares their fields. continuation.go has the calls that follow.

// trial is one choice of where in a sequence, and how, to call Snapshot and Restore.
type trial struct {
	// save is the number of calls before the snapshot's bytes are written.
	save int
	// lag is the number of calls that the restored side applies before Restore. It is 0 for a new instance.
	lag int
	// overlap is the number of calls, the last before save, that a raft.FSM gets between Snapshot and Persist
	// (persist.go).
	overlap int
	// saveOrder is the entry at which ranges over small maps begin in Snapshot.
	saveOrder uint8
	// restoreOrder is the entry at which ranges over small maps begin in Restore.
	restoreOrder uint8
	// shortReads gives Restore a reader that returns a few bytes at a time.
	shortReads bool
	// delay is the time from Snapshot to Restore. It passes on both sides.
	delay time.Duration
	// zone is the time zone of the restored side: hooks.East, hooks.West, or 0 for UTC. A side in another zone never
	// lags.
	zone hooks.Mode
}

// restoreTime returns the time of the Restore after a call of Snapshot.
func (t *trial) restoreTime(snapshot *call) int64 {
	return snapshot.time + min(int64(t.delay), runner.LastTime-snapshot.time)
}

// restoredSide is an instance directly after it has restored the original's snapshot, with its differences from the
// original.
type restoredSide struct {
	trial
	outcome
	// fields holds the first differing values: those of fields, then those of package variables, then latent ones.
	fields []gostate.Change
	// lost lists the fields and package variables that differ in more than layout, without latent differences.
	lost []string
	// lostFields lists the topField of each of paths.
	lostFields []string
	// paths lists the full names of the fields in lost, without the package variables.
	paths []string
	// variables holds the differences in package variables.
	variables []gostate.Change
	// latent holds all latent differences.
	latent []gostate.Latent
	// hasExcusedDiff is set if a directive without shapes has left out a difference.
	hasExcusedDiff bool
	// fresh is the new instance that has restored the same snapshot. It is nil unless this side lags, and the new
	// instance has passed.
	fresh *restoredSide
	// private lists the differing fields that are private parts of objects which clients may receive.
	private []gostate.Member
}

func (r *restoredSide) differs() bool { return len(r.lost)+len(r.latent) > 0 }

// hasLatentAround reports whether a field lies within one of the latent differences.
func (r *restoredSide) hasLatentAround(field string) bool {
	return slices.ContainsFunc(r.latent, func(l gostate.Latent) bool { return isWithin(field, l.Field) })
}

// withoutLatent returns r.fields without the latent differences at its end.
func (r *restoredSide) withoutLatent() []gostate.Change {
	return r.fields[:len(r.fields)-len(latentChanges(r.latent))]
}

// rules returns the rules for a comparison of the side's state with the original's.
func (r *restoredSide) rules() gostate.TwinOptions {
	return gostate.TwinOptions{Restored: true, Rehashed: r.reads[hooks.HashSeed] > 0,
		LocalOffset: r.zone.LocalOffset()}
}

// replyRules returns the rules for a comparison of the side's replies. They ignore the private fields that differed
// after Restore, so a cache in a stored object stays a warning if a method returns the object.
func (r *restoredSide) replyRules() gostate.TwinOptions {
	rules := r.rules()
	rules.Ignored = r.private
	return rules
}

// snapshotFuel is what Snapshot and Restore are expected to need. call.maxFuel allows several times that.
const snapshotFuel = 500_000_000

// save returns a run of the first t.save calls of r, followed by a call of Snapshot. It returns nil if there is no
// snapshot to restore, and has then reported or counted any failure.
func (c *Checker) save(r *run, t trial) (*run, error) {
	m, saved := c.original, r.prefix(t.save)
	if c.isFSM && !slices.ContainsFunc(r.calls[:t.begin()], isEntry) { // Raft then has nothing to save
		return nil, nil
	}

	if err := m.Restore(r.before(t.begin()).state); err != nil {
		return nil, err
	}
	if t.overlap > 0 {
		if ok, err := c.beginSnapshot(r, t); !ok {
			return nil, c.unlessTooSlow(err)
		}
	}

	snapshot := call{export: metadata.SnapshotExport, time: m.Explorer.Time(), trace: r.traceUntil(t.save),
		settings: hooks.Settings{Serial: snapshotSerial, Source: hooks.MapOrder, Variant: t.saveOrder}}
	snapshot.result.Fuel = snapshotFuel
	o, err := m.send(&snapshot, snapshot.settings)
	if err == errTooSlow || isTooLarge(&o.result) {
		c.Counts.tooSlow++
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	// A program may have nothing to save yet. Raft then tries again later.
	if o.result.Status == fsm.StatusRejected {
		if isNew, err := c.isLikeNew(saved); isNew || err != nil {
			c.Counts.refusedWhenNew = true
			return nil, err
		}
	}

	// It may also refuse snapshots after an invalid entry.
	if o.result.Status == fsm.StatusRejected && slices.ContainsFunc(saved.calls, c.isInvalidEntry) {
		c.Counts.refusedAfterInvalidEntry = true
		return nil, nil
	}

	// The delay passes on the original too, so that both sides continue at the same time.
	snapshot.outcome = o
	if t.delay > 0 {
		m.waitUntil(t.restoreTime(&snapshot))
		snapshot.state = m.outcome(o.result).state
	}

	saved.calls = append(saved.calls, snapshot)
	if o.result.Status != fsm.StatusReplied {
		c.reportFailure("Snapshot", saved, t, &o.result)
		return nil, nil
	}
	if c.isFSM && t.overlap == 0 {
		if changed, err := c.checkSnapshotMutation(saved, t); changed || err != nil {
			return nil, err
		}
	}
	return saved, nil
}

// reportFailure reports that method, which is "Snapshot" or "Restore", has just failed with reply. It is only a warning
// if a guess of Lockstep's may be the cause: of the machine's creation, or of a payload's type.
func (c *Checker) reportFailure(method string, saved *run, t trial, reply *fsm.Result) {
	d := &difference{key: c.snapshotKey(method), run: saved, at: t.save, trial: t, failure: method, reply: reply,
		unsetField: c.original.UnsetField(c.Name, reply)}
	if d.unsetField != "" {
		d.warning = unsetWarning
		d.key = c.snapshotKey(method + " without " + d.unsetField)
		c.Counts.unset = addNames(c.Counts.unset, d.unsetField)
	} else if c.mayBeDueToGuess(saved, reply) {
		d.warning = payloadWarning
		d.key = c.snapshotKey(method + " of a generated payload")
	}
	c.report(d)
}

// mayBeDueToGuess reports whether Snapshot or Restore may have failed on a generated payload that the program has
// stored, and whose type was guessed.
func (c *Checker) mayBeDueToGuess(saved *run, reply *fsm.Result) bool {
	failsOnRequest := reply.Status == fsm.StatusTrapped && c.target.FailsOn(c.Name, sequence.ProblemTrap)
	if failsOnRequest || !command.IsTypeMismatch(reply.Text) {
		return false
	}
	return slices.ContainsFunc(saved.calls, func(k call) bool {
		return !c.target.IsGiven(c.app, k.arg) && c.app.Last.Commands[k.export].KeepsGuess(k.arg)
	})
}

// isInvalidEntry reports whether k gives a raft.FSM an entry that is certainly no command, which needs all kinds of
// command to be known. The machine may take such an entry for a corrupt log, and refuse snapshots from then on.
func (c *Checker) isInvalidEntry(k call) bool {
	commands := c.app.Last.Commands[k.export]
	if !c.isFSM || !isEntry(k) || commands == nil || commands.Unknown != "" {
		return false
	}
	return commands.IsNoCommand(k.arg)
}

// unlessTooSlow returns err, unless it is errTooSlow, which it only counts.
func (c *Checker) unlessTooSlow(err error) error {
	if err == errTooSlow {
		c.Counts.tooSlow++
		return nil
	}
	return err
}

// isLikeNew reports whether the calls of r have left the state as New made it, as refused updates do.
func (c *Checker) isLikeNew(r *run) (bool, error) {
	if !r.changesState() || c.initialState == nil {
		return !r.changesState(), nil
	}
	changed, err := c.changedSinceNew(r.before(len(r.calls)), gostate.TwinOptions{})
	return len(changed) == 0, err
}

// isTooLarge reports whether a call has met one of Lockstep's own limits on messages, which another Raft does not have.
func isTooLarge(r *fsm.Result) bool {
	longReply := r.Status == fsm.StatusTrapped && strings.Contains(r.Text, "msg_reply_data_append")
	return longReply || r.Status == fsm.StatusRefused
}

// restore restores the snapshot at the end of saved into the state after t.lag calls. Unless t has an overlap, it also
// judges the result. It returns nil if no calls are to follow, as after a failure. fresh becomes restoredSide.fresh.
func (c *Checker) restore(saved *run, t trial, fresh *restoredSide) (*restoredSide, error) {
	m, snapshot := c.original, &saved.calls[t.save]
	if err := m.Restore(saved.before(t.lag).state); err != nil {
		return nil, err
	}
	if t.overlap > 0 { // the calls after Snapshot are still to come, each at its time
		m.waitUntil(saved.calls[t.begin()-1].time)
	} else {
		m.waitUntil(t.restoreTime(snapshot))
	}

	restore := call{export: metadata.RestoreExport, arg: snapshot.result.Reply}
	restore.result.Fuel = snapshotFuel
	settings := hooks.Settings{Mode: t.zone, Serial: restoreSerial, Source: hooks.MapOrder, Variant: t.restoreOrder}
	if t.shortReads {
		settings.Mode |= hooks.ShortReads
	}
	o, err := m.send(&restore, settings)
	if err == errTooSlow || isTooLarge(&o.result) {
		c.Counts.tooSlow++
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if o.result.Status != fsm.StatusReplied {
		c.reportFailure("Restore", saved, t, &o.result)
		return nil, nil
	}

	// Trials with a delay or another time zone are worth running only once a Restore has read those sources.
	c.restoreReadsClock = c.restoreReadsClock || o.reads[hooks.Clock]+o.reads[hooks.Timer] > 0
	c.noteZone(&o)

	// With an overlap, the side cannot equal the original until it has applied those calls (see judgeOverlap).
	side := &restoredSide{trial: t, outcome: o, fresh: fresh}
	if t.overlap > 0 {
		return side, nil
	}
	return c.judgeRestored(saved, side)
}

// judgeRestored compares side with the original, reports its differences and checks its properties. It returns side if
// calls are to follow, and otherwise nil.
func (c *Checker) judgeRestored(saved *run, side *restoredSide) (*restoredSide, error) {
	t := side.trial
	if err := c.compareRestored(side, &saved.calls[t.save].outcome); err != nil {
		return nil, err
	}

	// A difference in another time zone is not the fault of Restore if the calls are unstable without it.
	if side.differs() && t.zone != 0 {
		if s, err := c.stabilityIn(saved, &t); s == different || err != nil {
			return nil, err
		}
	}

	// Only in a raft.FSM is a differing field a failure by itself (fields.go).
	if c.isFSM {
		if lost, err := c.checkRestored(saved, side); lost || err != nil {
			return nil, err
		}
	}

	if err := c.noteRetention(saved.before(t.save), side); err != nil {
		return nil, err
	}

	// Any other loss is a warning, until a reply or a property shows it.
	isViolation := c.isFSM && len(side.paths) > 0
	if len(side.lost) > 0 && !isViolation {
		c.report(&difference{key: c.snapshotKey("field " + topField(side.fields[0].Field)), run: saved, at: t.save,
			trial: t, fields: side.fields, warning: fieldWarning})
	}

	c.Counts.addRestore(saved.prefix(t.save), t)
	return side, c.checkProperties(saved, t.save, side, &side.outcome)
}

// compareRestored records in side the fields and package variables in which it differs from saver, the original's state
// after Snapshot.
func (c *Checker) compareRestored(side *restoredSide, saver *outcome) error {
	rules := c.withAcceptedFields(side.rules(), accept.Restore)
	found, err := c.compareAndProbe(
		statePair{check: accept.Restore, a: saver, b: &side.outcome, other: c.original}, rules)
	if err != nil {
		return err
	}
	side.latent = found.Latent
	side.hasExcusedDiff = found.Excused

	variables, err := c.compareVariables(saver, &side.outcome, rules)
	if found.LayoutOnly && len(variables) > 0 {
		found.List = nil
	}
	side.fields = slices.Concat(found.List, variables, latentChanges(side.latent))
	side.variables = variables
	side.private = found.Private
	side.lostFields = topFields(&found)
	side.paths = fieldNames(&found, nil)
	side.lost = fieldNames(&found, variables)
	return err
}

// topField returns a path up to its first key or index, for example "db.users" for "db.users[].name". It returns "the
// state" if nothing precedes that. The name of a package variable stays whole.
func topField(path string) string {
	path, _, _ = strings.Cut(path, "[")
	return cmp.Or(path, "the state")
}
