package clustertest

import (
	"cmp"
	"sync/atomic"
	"testing"
	"time"
)

// lenient returns options for a module with a timeout of an hour, without StrictPauses.
func lenient(t *testing.T, path string) Options {
	o := withTimeout(t, path, time.Hour)
	o.StrictPauses = false
	return o
}

// expectNoPause is a test whose clients complain about a pause, before they call the program.
func expectNoPause(complain func(*Client)) func(*Client) {
	return func(c *Client) {
		c.Parallel(2, func(c *Client) {
			for began := time.Now(); c.Loop(); {
				if time.Since(began) > 10*time.Minute {
					complain(c)
				}
				c.Call("increment")
			}
		})
	}
}

// timelessModel is like expiringModel, but the method that disagrees is not told the time.
type timelessModel struct {
	counterModel
	first, last time.Time
}

func (m *timelessModel) Increment(c Call) string {
	m.first = cmp.Or(m.first, c.Time)
	m.last = c.Time
	return m.counterModel.Increment()
}

func (m *timelessModel) Get() string {
	if m.last.Sub(m.first) >= time.Minute {
		return "expired"
	}
	return m.counterModel.Get()
}

func TestModelThatKnowsTheTimeFailsAfterAPause(t *testing.T) {
	withoutShrinking(t)
	o := expiring(t)
	o.StrictPauses = false
	mustFail(t, o, incrementAndLinger, `increment\(\) disagrees with the model`, "all clients wait for")
}

func TestExpectationsThatNeedAPauseAreOnlyLogged(t *testing.T) {
	t.Run("model", func(t *testing.T) {
		o := lenient(t, counterPath)
		o.Model = func() any { return new(timelessModel) }
		ts := newTestTester(t, o, func(c *Client) {
			for c.Loop() {
				c.Call("increment")
				c.Call("get")
			}
		})
		if err := ts.runAll(); err != nil || ts.excused == 0 {
			t.Errorf("%d failures are logged, and the test ends with %v", ts.excused, err)
		}
	})

	for name, complain := range map[string]func(*Client){
		"error": func(c *Client) { c.Error("expired") },
		"fatal": func(c *Client) { c.Fatal("expired") },
		"panic": func(*Client) { panic("expired") },
		"hang":  func(*Client) { select {} },
	} {
		t.Run(name, func(t *testing.T) {
			var complained atomic.Bool
			Run(t, lenient(t, counterPath), expectNoPause(func(c *Client) {
				complained.Store(true)
				complain(c)
			}))
			if !complained.Load() {
				t.Error("no run had a pause")
			}
		})
	}
}

func TestLaterSeedsRunAfterALoggedFailure(t *testing.T) {
	withoutShrinking(t)
	mustFail(t, lenient(t, counterPath), func(c *Client) {
		expectNoPause(func(c *Client) { c.Fatal("expired") })(c)
		if c.run.testCase.Seed == 10 {
			c.Error("the last seed")
		}
	}, `the last seed`)
}

// The failure comes after a pause, and needs the steps of that run, but not the pause.
func TestFailureThatOutlastsItsPausesFailsTheTest(t *testing.T) {
	var fatalStep atomic.Uint64
	mustFail(t, lenient(t, counterPath), func(c *Client) {
		for began := time.Now(); c.Loop(); {
			step := c.Rand.Uint64()
			if time.Since(began) > 10*time.Minute {
				fatalStep.CompareAndSwap(0, step)
			}
			if step == fatalStep.Load() {
				c.Fatal("this step")
			}
			c.Call("increment")
		}
	}, `this step`, `to 1 step in`)
}

// The first client's failure would end the run before the second makes the invariant false.
var firstClientExpectsNoPause = expectNoPause(func(c *Client) {
	if c.ID == 1 {
		c.Fatal("expired")
	}
	time.Sleep(10 * time.Second)
})

func TestPropertiesAreJudgedAfterALoggedFailure(t *testing.T) {
	f := folders{cases: t.TempDir(), reports: t.TempDir()}
	mustMatch(t, run(t, lenient(t, "testdata/idle.wat"), firstClientExpectsNoPause, f), `^idle.invariant_busy`)
	if got := neededFormat(t, f.cases); got != propertiesFormat {
		t.Errorf("the case needs format %d, want %d", got, propertiesFormat)
	}
}

// The files of testdata/format3 never change.
func TestStoredPropertyCasesStillFail(t *testing.T) {
	f := folders{cases: "testdata/format3", reports: t.TempDir()}
	mustMatch(t, run(t, lenient(t, "testdata/idle.wat"), firstClientExpectsNoPause, f),
		`^idle.invariant_busy`, `found: +a saved case`)

	// With a correct program the case passes, although a client still complains.
	running.Delete(t)
	o := lenient(t, counterPath)
	o.Duration = minDuration
	if err := run(t, o, expectNoPause(func(c *Client) { c.Error("expired") }), f); err != nil {
		t.Error(err)
	}
}
