package timeline

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

func at(round float64) moment.Moment { return moment.Moment{Time: archivetest.At(round)} }

func number(round uint64) moment.Moment { return moment.Moment{Round: round} }

// record returns the timelines of an archive with the rounds 2 to 10, and whatever rest adds.
func record(t *testing.T, rest func(*archivetest.Cluster, *archive.Writer)) []*Timeline {
	dir, c := t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	c.Archive(w, 6)
	c.AddBase(w)
	c.Archive(w, 10)
	rest(c, w)

	a, err := archive.Read(t.Context(), dir)
	archivetest.Must(t, err)
	t.Cleanup(a.Close)
	return OfArchive(a)
}

// expect checks each moment's round, or the pattern of its error.
func expect(t *testing.T, all []*Timeline, cases map[moment.Moment]string) {
	t.Helper()
	for m, want := range cases {
		_, round, err := Locate(all, m)
		if err == nil && fmt.Sprint(round) != want || err != nil && !matchesError(want, err) {
			t.Errorf("%v is round %d, %v; want %s", m, round, err, want)
		}
	}
}

func matchesError(pattern string, err error) bool {
	isRound := pattern[0] <= '9'
	return !isRound && regexp.MustCompile("(?s)"+pattern).MatchString(err.Error())
}

func TestLocateInAnIdleCluster(t *testing.T) {
	all := record(t, func(c *archivetest.Cluster, w *archive.Writer) {
		c.Now = archivetest.At(50)
		c.Archive(w, 10)
	})
	expect(t, all, map[moment.Moment]string{{}: "10", at(1.9): "outside.*rounds 2 to 10", at(2): "2", at(5.99): "5",
		at(6): "6", at(6.5): "6", at(30): "10", at(50): "10", at(50.01): "outside",
		number(1): "outside", number(2): "2", number(10): "10", number(11): "outside"})
}

func withGap(c *archivetest.Cluster, w *archive.Writer) {
	c.RunTo(20)
	c.Begin(w)
	c.Archive(w, 25)
}

func TestLocateAroundAGap(t *testing.T) {
	expect(t, record(t, withGap), map[moment.Moment]string{{}: "25", at(9.5): "9", at(21.5): "21",
		at(15): "outside.*2 to 10.*20 to 25", number(15): "outside"})
}

// withSecondWriter adds a history with the same rounds from 8 on, and more.
func withSecondWriter(t *testing.T) func(*archivetest.Cluster, *archive.Writer) {
	return func(_ *archivetest.Cluster, w *archive.Writer) {
		c := archivetest.New(t, 1)
		c.RunTo(8)
		c.Begin(w)
		c.Archive(w, 14)
	}
}

func TestLocateInHistoriesThatAgree(t *testing.T) {
	expect(t, record(t, withSecondWriter(t)), map[moment.Moment]string{{}: "14", number(9): "9", at(9.5): "9", at(4): "4"})
}

func TestLocateAmongClusters(t *testing.T) {
	all := record(t, func(_ *archivetest.Cluster, w *archive.Writer) {
		other := archivetest.New(t, 2)
		other.Now = archivetest.At(100)
		other.RunTo(3)
		other.Begin(w)
		other.Archive(w, 5)
	})
	expect(t, all, map[moment.Moment]string{{}: "several clusters.*0001.*0002", number(4): "ambiguous.*0001.*0002",
		at(4): "4", at(102): "4"})
}

// withJump stamps round 11 with a wrong clock.
func withJump(skew time.Duration) func(*archivetest.Cluster, *archive.Writer) {
	return func(c *archivetest.Cluster, w *archive.Writer) {
		c.Skew = skew
		c.RunTo(11)
		c.Skew = 0
		c.AddBase(w)
		c.Archive(w, 20)
	}
}

func TestLocateAcrossAJump(t *testing.T) {
	expect(t, record(t, withJump(time.Hour)), map[moment.Moment]string{at(8.5): "8", number(15): "15",
		at(15.5): "could mean round 10, round 15", at(30): "could mean round 10, round 20 or a later"})
	expect(t, record(t, withJump(-time.Hour)), map[moment.Moment]string{at(15.5): "15",
		at(3.5): "could mean round 3, round 11", at(-5): "could mean a round before 2, round 11"})
}

// The stamps alone are in order here. Only the marks show that they are wrong.
func TestLocateWithASkewedLeader(t *testing.T) {
	for skew, want := range map[time.Duration]string{3 * time.Minute: "two clocks disagree", 2 * time.Second: "14"} {
		all := record(t, func(c *archivetest.Cluster, w *archive.Writer) {
			c.Skew = skew
			for round := 11; round <= 20; round++ {
				c.Archive(w, round)
			}
		})
		expect(t, all, map[moment.Moment]string{at(15.01): want})
	}
}

func TestEndsBefore(t *testing.T) {
	plain, jump := record(t, withGap)[0], record(t, withJump(time.Hour))[0]
	if plain.EndsBefore(moment.Moment{}) || plain.EndsBefore(at(10)) || !plain.EndsBefore(at(11)) {
		t.Error("the end is not at round 10")
	}
	if jump.EndsBefore(at(30)) || !jump.EndsBefore(at(99)) {
		t.Error("the end is not after the stamp of round 11")
	}
}

func TestBetween(t *testing.T) {
	gap, jump := record(t, withGap), record(t, withJump(time.Hour))
	twice := record(t, withSecondWriter(t))
	for _, c := range []struct {
		all       []*Timeline
		since, to moment.Moment
		want      string
		notes     int
	}{
		{all: gap, want: "3-10 21-25 "},
		{all: gap, since: at(4), to: at(7), want: "4-7 "},
		{all: gap, since: at(4), to: at(22), want: "4-10 21-22 "},
		{all: gap, since: number(22), to: number(22), want: "22-22 "},
		{all: gap, since: at(15), to: at(99), want: "21-25 ", notes: 2},
		{all: gap, since: at(12), to: at(15)},
		{all: twice, want: "3-10 11-14 "},
		{all: twice, since: number(10), to: number(12), want: "10-12 "},
		{all: record(t, func(c *archivetest.Cluster, w *archive.Writer) { // the second writer has no gap
			c.RunTo(12)
			c.Begin(w)
			withSecondWriter(t)(c, w)
		}), want: "3-10 11-14 "},
		{all: jump, since: at(14.5), to: at(15.5), want: "11-15 ", notes: 1},
	} {
		ranges, notes, err := Between(c.all, c.since, c.to)
		got := ""
		for _, r := range ranges {
			got += fmt.Sprintf("%d-%d ", r.After+1, r.To)
		}
		if got != c.want || len(notes) != c.notes || (err != nil) != (got == "") {
			t.Errorf("%v to %v: got %q, %q, %v; want %q", c.since, c.to, got, notes, err, c.want)
		}
	}
}
