package follow

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/node"
)

// newSlowRig returns a rig with an extra base of round 8.
func newSlowRig(t *testing.T) *rig {
	r := newRig(t)
	r.runTo(8)
	if len(r.extras()) != 1 {
		t.Fatalf("the extra bases are %v", r.extras())
	}
	return r
}

func (r *rig) runTo(round int) {
	r.change(func(*rig) {
		r.first.roundTime = 20 * time.Second
		r.first.RunTo(round)
	})
	r.step()
}

func (r *rig) extras() []string { return fsutil.Glob(r.dir, "*", "*.extra") }

// failRequests makes requests fail with err while fails returns true. The error passes up as one of the disk would.
func (r *rig) failRequests(err error, fails func() bool) {
	client := r.Client
	r.Client = func(address string) (*node.Client, error) {
		if fails() {
			return nil, err
		}
		return client(address)
	}
}

func TestExtraBasesGiveWayToRounds(t *testing.T) {
	r := newSlowRig(t)
	r.failRequests(syscall.ENOSPC, func() bool { return len(r.extras()) > 0 })
	r.runTo(12)
	if got := r.spans(); got != "2-12" || r.extras() != nil || r.replay.estimate < 7*20*time.Second {
		t.Errorf("the spans are %s, the extra bases %v, and a replay takes %v", got, r.extras(), r.replay.estimate)
	}
}

func TestExtraBasesGiveWayOnlyOnAFullDisk(t *testing.T) {
	for err, want := range map[error]int{syscall.ENOSPC: 0, errors.New("no route"): 1} {
		r := newSlowRig(t)
		r.Keep = time.Nanosecond // a regular base is due
		r.failRequests(err, func() bool { return true })
		r.startBase(t.Context())
		<-r.base.done
		r.finishBase()
		if got := r.extras(); len(got) != want {
			t.Errorf("after %v, the extra bases are %v", err, got)
		}
	}
}

func TestRefusedExtraBaseDelaysNoRegularOne(t *testing.T) {
	r := newRig(t)
	r.Interval = time.Hour // the least pause
	r.change(func(*rig) { r.first.failures = map[string]int{"/v1/backup": 1} })
	r.runTo(8)
	r.runTo(9)
	if round, _ := r.archive.NewestBase(); round != 2 {
		t.Fatalf("an extra base of round %d has followed the refused one at once", round)
	}

	r.Keep = time.Nanosecond
	r.step()
	if round, _ := r.archive.NewestBase(); round != 9 {
		t.Errorf("the newest base is of round %d", round)
	}
}
