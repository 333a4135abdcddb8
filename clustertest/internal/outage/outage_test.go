package outage

import (
	"hash/crc64"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]Outage{
		"late": {Kind: Late},
		" for 2s  crash-after call=/jobs process=w": {Kind: CrashAfter, For: 2 * time.Second, Process: "w", Call: "/jobs"},
	} {
		if got, isOutage, err := Parse(text); got != want || !isOutage || err != nil {
			t.Errorf("%q: got %+v, %t, %v", text, got, isOutage, err)
		}
	}
	for _, text := range []string{"", "for 2s", "cut nodes=1", "for 1s kill nodes=late"} {
		if _, isOutage, err := Parse(text); isOutage || err != nil {
			t.Errorf("%q is taken for an outage: %v", text, err)
		}
	}
	for text, want := range map[string]string{
		"late nodes=1": `unexpected "nodes=1"`, "late call=a call=b": "at most once", "late process=": "unexpected",
		"for 2 late": "missing unit", "for 0s late": "invalid length", "for 2h late": "invalid length",
	} {
		if _, _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestEachKindIsAloneInSomeSeed(t *testing.T) {
	alone := map[Kind]bool{}
	for seed := range uint64(100) {
		kinds := Mix(seed, Kinds)
		if isFew := len(kinds) <= 2; isFew != (seed%2 == 0) {
			t.Errorf("seed %d has %v", seed, kinds)
		}
		alone[kinds[0]] = alone[kinds[0]] || len(kinds) == 1
	}
	for _, kind := range withoutStop(Kinds) {
		if !alone[kind] {
			t.Errorf("no seed has only %s", kind)
		}
	}
}

const testDuration = 15 * time.Second

// play returns the outages of a client and a process that poll, and of the latter's rare call.
func play(t *testing.T, seed uint64, c Config) (struck []Outage) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c.Duration, c.Recovery = testDuration+time.Second, time.Second
		c.Elapsed = func() time.Duration { return time.Since(began) }
		c.Random = func(name string) *rand.Rand {
			return rand.New(rand.NewPCG(seed, crc64.Checksum([]byte(name), crc64.MakeTable(crc64.ISO))))
		}

		s, worker, user := New(c), Caller{Name: "worker", IsProcess: true}, Caller{Name: "1"}
		for i := 1; c.Elapsed() < 2*testDuration; i++ {
			if i%200 == 0 {
				s.Strike(worker, "Ack", OverHTTP)
			}
			s.Strike(worker, "Poll", OverHTTP)
			s.Strike(user, "Poll", OverHTTP)
			time.Sleep(10 * time.Millisecond)

			if c.Elapsed() >= testDuration && (s.Current(worker, Kinds...) != nil || s.Current(user, Kinds...) != nil) {
				t.Fatalf("seed %d has an outage after %v", seed, c.Elapsed())
			}
		}
		struck = s.Struck()
	})
	return struck
}

func TestGeneratedOutages(t *testing.T) {
	calls := map[string]int{}
	for seed := range uint64(100) {
		struck := play(t, seed, Config{Kinds: Kinds})
		if again := play(t, seed+1, Config{Listed: struck}); !slices.Equal(again, struck) {
			t.Fatalf("seed %d: the list %v has led to %v", seed, struck, again)
		}
		busyUntil := map[string]time.Duration{}
		for _, o := range struck {
			if o.At < busyUntil[o.Process] {
				t.Errorf("seed %d: %+v begins during another outage", seed, o)
			} else if o.Kind != Late && o.Kind != Stop {
				busyUntil[o.Process] = o.At + o.For - early
			}
			if err := o.Validate(); err != nil || (o.Process == "1" && o.Kind.NeedsProcess()) {
				t.Errorf("seed %d has %+v: %v", seed, o, err)
			}
			calls[o.Process+" "+o.Call]++
		}
	}

	// The polls are 200 times as frequent.
	if polls, acks := calls["worker Poll"], calls["worker Ack"]; acks == 0 || polls > 2*acks {
		t.Errorf("%d outages began with a poll, and %d with the rare call", polls, acks)
	}
}

// Only the silence of a stopped process can move them.
func TestStopsTakeNoTurnOfOtherOutages(t *testing.T) {
	stops := 0
	for seed := range uint64(12) {
		all := play(t, seed, Config{Kinds: Kinds})
		others := slices.DeleteFunc(slices.Clone(all), func(o Outage) bool { return o.Kind == Stop })
		if want := play(t, seed, Config{Kinds: withoutStop(Kinds)}); !slices.Equal(others, want) {
			t.Errorf("seed %d has %v with stops, and %v without", seed, all, want)
		}
		stops += len(all) - len(others)
	}
	if stops == 0 {
		t.Error("no seed has a stop")
	}
}

func TestMovedOutageEndsInTime(t *testing.T) {
	listed := []Outage{{Kind: CutCrash, Call: "Ack", At: 13 * time.Second, For: time.Hour}}
	if got := play(t, 1, Config{Listed: listed}); len(got) != 1 || got[0].At+got[0].For != testDuration {
		t.Errorf("got %+v", got)
	}
}
