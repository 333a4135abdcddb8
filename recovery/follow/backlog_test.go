package follow

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
)

func TestWriterAdvancesOnALinkThatKeepsBreaking(t *testing.T) {
	r := newRig(t)
	r.change(func(*rig) {
		r.first.RunTo(15)
		r.first.breaksAfter = 4
	})

	for _, want := range []uint64{8, 11, 14, 15} {
		err := r.poll(t.Context())
		_, last := r.archive.History()
		root := r.first.Roots(fsm.RoundNumber(want), 1)[0].Root
		if last.Round != want || last.Index != 2*want || last.Root != root || (err == nil) != (want == 15) {
			t.Fatalf("got the mark %+v and %v, want round %d", last, err, want)
		}
		if want < 15 && last.Time > r.first.Log[want].Stamp {
			t.Errorf("the mark of round %d claims the time of the next round", want)
		}
	}
	if got := r.spans(); got != "2-15" {
		t.Errorf("the spans are %s", got)
	}
}

func TestBrokenDownloadOfAForkLeavesNoMark(t *testing.T) {
	r := newRig(t)
	r.change(func(*rig) {
		r.fork()
		r.first.RunTo(5)
		r.first.AttestsNothing = true // so no round contradicts the archive's last root
		r.first.RunTo(6)
		r.first.AttestsNothing = false
		r.first.RunTo(15)
		r.first.breaksAfter = 4
	})
	if err := r.poll(t.Context()); err == nil || r.spans() != "2-5" {
		t.Errorf("got %v, and the spans %s", err, r.spans())
	}
}

// The marks of a backlog are written long after their rounds, and must not look like a jump of the clock.
func TestTimesWithinABacklogAreUnambiguous(t *testing.T) {
	c, dir := archivetest.New(t, 1), t.TempDir()
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	large := fsm.Message{Kind: fsm.KindUpdate, Canister: "none", Arg: []byte(strings.Repeat("x", 1<<20))}
	for range 20 {
		c.Round(large)
	}

	marks := 0
	_, last := w.History()
	must(t, w.Append(c.Mark(), func(add func(archive.Record) error) error {
		b := &backlog{add: add, last: last, to: c.Mark(), reached: last.Round}
		b.confirm = func() error {
			marks++
			return nil
		}
		for _, r := range c.Log[last.Round:] {
			round, _, err := r.Decode()
			must(t, err)
			must(t, b.receive(r.Index, r.Data, round))
		}
		return b.finish()
	}))
	if marks != 3 {
		t.Errorf("20 MiB have got %d marks", marks)
	}

	a, err := archive.Read(t.Context(), dir)
	must(t, err)
	defer a.Close()
	for want := uint64(3); want < 22; want++ {
		at := moment.Moment{Time: archivetest.At(float64(want)).Add(30 * time.Second)}
		if _, got, err := timeline.Locate(timeline.OfArchive(a), at); got != want {
			t.Errorf("%v is round %d, want %d: %v", at, got, want, err)
		}
	}
}
