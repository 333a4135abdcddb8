package clustertest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

const year = 366 * 24 * time.Hour

// withTimeout returns the options of a .wat module that declares a duration, as the build of a Go package does.
func withTimeout(t *testing.T, path string, d time.Duration) Options {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	constants, _ := json.Marshal(gobuild.Constants{Integers: []int64{int64(d)}})
	section := fmt.Sprintf("(@custom \"icp:private %s:constants\" %q)\n  (memory", gobuild.Metadata, constants)

	path = filepath.Join(t.TempDir(), filepath.Base(path))
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), "(memory", section, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return Options{Programs: []Program{{Path: path}}, Seeds: 1, Layer: NoRaft, StrictPauses: true}
}

// expiringModel is a counter that forgets its count after a minute without an increment. The program does not.
type expiringModel struct {
	counterModel
	last time.Time
}

func (m *expiringModel) Increment(c Call) string {
	if c.Time.Sub(m.last) >= time.Minute {
		m.n = 0
	}
	m.last = c.Time
	return m.counterModel.Increment()
}

func expiring(t *testing.T) Options {
	o := withTimeout(t, counterPath, time.Minute)
	o.Model = func() any { return new(expiringModel) }
	return o
}

// One client needs no step, and its sleep after the loop must not prevent the pause once its steps are removed.
func incrementAndLinger(c *Client) {
	c.Parallel(3, func(c *Client) {
		for c.Loop() {
			c.Call("increment")
		}
		time.Sleep(20 * time.Second)
	})
}

func TestFailureAfterAPauseIsShrunkSavedAndReplayed(t *testing.T) {
	f, o := folders{cases: t.TempDir(), reports: t.TempDir()}, expiring(t)
	printed := []string{`want: "1"`, `s  pause  all clients wait for 1m0s\n`, `pauses of all clients.*\n.*s  for 1m0s\n\n`}
	mustMatch(t, run(t, o, incrementAndLinger, f), append(printed, `to 2 steps and 1 pause in`)...)

	running.Delete(t)
	mustMatch(t, run(t, o, incrementAndLinger, f), append(printed, `found: +a saved case`)...)
	if got := neededFormat(t, f.cases); got != pauseFormat {
		t.Errorf("the case needs format %d, want %d", got, pauseFormat)
	}
}

// neededFormat returns the oldest format that could express the only case in dir, which must have the newest.
func neededFormat(t *testing.T, dir string) int {
	paths, _ := savedCases(dir)
	if len(paths) != 1 {
		t.Fatalf("saved cases: %v, want one", paths)
	}
	tc, err := readCase(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	if tc.Format != newestFormat {
		t.Errorf("saved in format %d, want %d", tc.Format, newestFormat)
	}
	return tc.neededFormat()
}

func TestFailureThatNeedsNoPauseIsSavedWithoutOne(t *testing.T) {
	*seedFlag = 3
	defer func() { *seedFlag = 0 }()
	f, o := folders{cases: t.TempDir(), reports: t.TempDir()}, withTimeout(t, counterPath, time.Minute)
	mustMatch(t, run(t, o, func(c *Client) {
		for c.Loop() {
			c.Call("increment")
		}
		c.Error("always")
	}, f), `shrunk from \d+ steps and \d+ pauses? to 0 steps in`)
	if got := neededFormat(t, f.cases); got != caseFormat {
		t.Errorf("the case needs format %d, want %d", got, caseFormat)
	}
}

// The files of testdata/format2 never change.
func TestStoredPausesStillFail(t *testing.T) {
	o := expiring(t)
	o.Duration, o.StrictPauses = minDuration, false // they apply only to new runs
	mustMatch(t, run(t, o, incrementAndLinger, folders{cases: "testdata/format2", reports: t.TempDir()}),
		`want: "1"`, `for 1m0s`, `found: +a saved case`)
}

// A saved case may have a seed in place of steps. These values are from a release without pauses.
func TestSeedsKeepTheirSteps(t *testing.T) {
	tc, l := &testCase{Seed: 1, Duration: minDuration, Rate: 20}, loopState{clients: 2}
	l.begin("2", tc, bubbleStart)
	want := step{Loop: "2", At: 17283533, Seed: 7530269383561697652}
	if got, _ := l.next(tc, 0, true); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestDurationTurnsPausesOff(t *testing.T) {
	o := expiring(t)
	o.Duration = defaultDuration
	Run(t, o, incrementAndLinger)
}

// Pauses of years pass on both clocks, never in a step, and count neither against Duration nor against the overtime.
func TestPausesFallBetweenSteps(t *testing.T) {
	var paused, stepsAfter atomic.Int64
	Run(t, withTimeout(t, counterPath, year), func(c *Client) {
		began := time.Now()
		c.Parallel(3, func(c *Client) {
			for c.Loop() {
				before := time.Now()
				time.Sleep(time.Duration(c.Rand.IntN(300)) * time.Millisecond)
				c.Call("increment")
				seen := time.Unix(0, int64(number(c, c.Call("last"))))
				if seen.Before(before) || seen.After(time.Now()) || time.Since(before) > time.Minute {
					c.Errorf("the program saw %v in a step from %v to %v", seen, before, time.Now())
				}
				if time.Since(began) > year/2 {
					stepsAfter.Add(1)
				}
			}
		})
		if time.Since(began) > year/2 {
			paused.Add(1)
		}
	})
	if runs, steps := paused.Load(), stepsAfter.Load(); runs == 0 || runs > 3 || steps < 30 {
		t.Errorf("%d of 10 runs had pauses, and %d steps after them; want 1 to 3, and at least 30", runs, steps)
	}
}

// Each of these tests has code that would see a pause although it is not waiting in Loop.
func TestNoPauseUnlessTheTestRests(t *testing.T) {
	for name, test := range map[string]func(*Client){
		"loops in a step": func(c *Client) {
			c.Loop()
			increment(c)
		},
		"client without a loop": func(c *Client) {
			c.Parallel(2, func(c *Client) {
				if c.ID == 1 {
					time.Sleep(time.Minute)
					return
				}
				increment(c)
			})
		},
		"goroutine": func(c *Client) {
			go func() { <-c.Context().Done() }()
			increment(c)
		},
		"step that waits for another client": func(c *Client) {
			done := make(chan struct{})
			c.Parallel(2, func(c *Client) {
				if c.ID == 1 {
					c.Loop()
					<-done
					return
				}
				increment(c)
				close(done)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withoutShrinking(t)
			*seedFlag = 6
			defer func() { *seedFlag = 0 }()
			Run(t, withTimeout(t, counterPath, year), func(c *Client) {
				began := time.Now()
				test(c)
				if took := time.Since(began); took > 5*time.Minute {
					c.Errorf("the test took %v", took)
				}
			})
		})
	}
}

func TestOvertimeStillEndsARunWithPauses(t *testing.T) {
	withoutShrinking(t)
	mustFail(t, withTimeout(t, counterPath, year), func(c *Client) {
		began := time.Now()
		increment(c)
		if time.Since(began) > year/2 {
			select {}
		}
	}, `has not returned after 10m15s`)
}

// Timers run on time during a pause, so a year of heartbeats has to be cut short.
func TestBusyProgramCutsAPauseShort(t *testing.T) {
	withoutShrinking(t)
	mustFail(t, withTimeout(t, "testdata/heartbeat.wat", year), func(c *Client) {
		for began := time.Now(); c.Loop(); {
			var notes uint64
			c.Call("notes").Scan(&notes)
			if took := time.Since(began); took > 2*time.Minute {
				c.Errorf("on time: %v", (took-time.Duration(notes)*time.Second).Abs() < 10*time.Second)
			}
		}
	}, `on time: true`, `pause  ends after \d{3}\.\d+s, because the programs are busy`, `s  for \dm[\d.]+s\n`)
}

// A replica lags by at most longestDelay, also after a pause.
func TestStaleQueryAfterAPause(t *testing.T) {
	Run(t, withTimeout(t, "testdata/sleeper.wat", year), func(c *Client) {
		for c.Loop() {
			var clock []byte
			c.Stale("peek").Scan(&clock)
			if age := time.Since(time.Unix(0, int64(binary.LittleEndian.Uint64(clock)))); age > 5*time.Minute {
				c.Errorf("the state is %v old", age)
			}
		}
	})
}

func TestPauseLengths(t *testing.T) {
	const odd, dayInSeconds = 331 * time.Second, 24 * 60 * 60
	ps := programs{List: []*program{
		{Versions: []*version{{constants: []int64{int64(time.Second), int64(odd)}}, {constants: []int64{dayInSeconds}}}},
		{Versions: []*version{{constants: []int64{int64(odd), -int64(time.Hour), int64(100 * year), 0x5eed5eed5eed}}}},
	}}
	// The fuzzer's rule also takes a constant for a tagged integer, and so adds its half.
	want := []time.Duration{odd, 12 * time.Hour, 24 * time.Hour}
	if got := ps.pauseLengths(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
