package follow

import (
	"cmp"
	"time"
)

const (
	// usualMaxReplay is the time of replaying after which a base is due, unless Config.MaxReplay is set.
	usualMaxReplay = time.Minute
	// replayPerBackup is how many times as long as a backup that time is at least. It bounds the leader's extra work.
	replayPerBackup = 10
)

// replayTime estimates how long a restore would replay the rounds after the newest base. It goes by the time that the
// leaders have taken to apply them.
type replayTime struct {
	estimate time.Duration
	// savedByExtras is the further time from the newest regular base.
	savedByExtras time.Duration
	// round is the last round in the estimate. leader is the status at that round, or nil if none was seen.
	round  uint64
	leader *replica
}

// add includes the rounds up to a leader's status.
func (t *replayTime) add(now *replica) {
	var seconds float64
	switch before := t.leader; {
	case before != nil && before.Node == now.Node && before.Started.Equal(now.Started):
		seconds = now.ApplySeconds - before.ApplySeconds
	case now.RoundsApplied > 0 && now.Round > t.round: // after an election or a restart, only their mean is known
		seconds = now.ApplySeconds / float64(now.RoundsApplied) * float64(now.Round-t.round)
	}

	t.estimate += time.Duration(seconds * float64(time.Second))
	t.round, t.leader = now.Round, now
}

// shorten takes the rounds before a new base out of the estimate.
func (t *replayTime) shorten(saved time.Duration, isExtra bool) {
	t.estimate -= saved
	t.savedByExtras += saved
	if !isExtra {
		t.savedByExtras = 0
	}
}

// loseExtras makes the estimate begin at the newest regular base again.
func (t *replayTime) loseExtras() {
	t.estimate += t.savedByExtras
	t.savedByExtras = 0
}

// isReplayTooLong reports whether a base is due because of the time of a restore.
func (f *follower) isReplayTooLong() bool {
	limit := cmp.Or(f.MaxReplay, max(usualMaxReplay, replayPerBackup*f.baseTook))
	newest, _ := f.archive.NewestBase()
	return f.replay.estimate >= limit && f.replay.round > newest
}
