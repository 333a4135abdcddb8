package clustertest

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func number(c *Client, r Reply) int {
	c.Helper()
	var text string
	if err := r.Scan(&text); err != nil {
		c.Fatal(err)
	}
	n, _ := strconv.Atoi(text)
	return n
}

// counterModel is the specification of the counter. It is wrong from the count wrongFrom on, unless that is 0.
type counterModel struct{ n, wrongFrom int }

func (m *counterModel) Get() string { return strconv.Itoa(m.n) }

func (m *counterModel) Increment() string {
	if m.n++; m.n == m.wrongFrom {
		m.n++
	}
	return m.Get()
}

func increment(c *Client) {
	c.Parallel(2, func(c *Client) {
		for c.Loop() {
			c.Try("increment")
			c.Stale("get")
		}
	})
}

func TestScriptedFailover(t *testing.T) {
	o := counter("")
	o.Model = func() any { return new(counterModel) }
	Run(t, o, func(c *Client) {
		c.Call("increment")
		old := c.Leader()
		heal := c.Fault("partition nodes=leader")
		time.Sleep(5 * time.Second)
		if n := number(c, c.Call("increment")); n != 2 || c.Leader() == old {
			c.Fatalf("count %d, and replica %d still leads", n, c.Leader())
		}
		c.Replica = old
		if n := number(c, c.Stale("get")); n != 1 {
			c.Errorf("the isolated replica has the count %d, want 1", n)
		}
		if err := c.Try("increment").Err(); !errors.Is(err, ErrRefused) {
			c.Errorf("the isolated replica answers an update with %v, want a refusal", err)
		}
		heal()
		c.Fault("for 1s kill nodes=leader")
		if n := number(c, c.Call("get")); n != 2 {
			c.Errorf("count %d after the failover, want 2", n)
		}
	})
}

func TestUpgrade(t *testing.T) {
	const keeping = "../testdata/canister/upgradable/upgradable.wat"
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.Programs = []Program{{Path: keeping, Upgrades: []string{counterPath}}}
		o.Model = func() any { return new(counterModel) }
		withoutShrinking(t)
		mustFail(t, o, func(c *Client) {
			for _, path := range []string{keeping, counterPath} { // the second forgets the count
				c.Call("increment")
				if err := c.Upgrade(path); err != nil {
					c.Fatal(err)
				}
				c.Call("get")
			}
		}, `get\(\) disagrees with the model\n got: "0"\nwant: "2"`, `upgrades upgradable to .*counter.wat`)
	})
}

// refund returns a test of examples/refund: a shop that calls a bank.
func refund(shop string, layer Layer) (Options, func(*Client)) {
	const dir = "../examples/refund/"
	o := Options{Programs: []Program{{Path: dir + shop, Name: "shop"}, {Path: dir + "bank.wasm.gz"}}, Seeds: 1,
		Duration: minDuration, Layer: layer}
	return o, func(c *Client) {
		c.Caller = "alice"
		for range 10 { // a fault may keep two refunds apart
			c.Call("deposit", 5)
			c.Parallel(3, func(c *Client) { c.Try("refund") })
		}
		var paid int
		if c.Call("bank.total").Scan(&paid); paid == 0 {
			c.Error("nothing was refunded")
		}
	}
}

func TestCallsBetweenPrograms(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		withoutShrinking(t)
		t.Run("fixed", func(t *testing.T) {
			o, test := refund("fixed.wasm.gz", layer)
			Run(t, o, test)
		})
		t.Run("property", func(t *testing.T) {
			o, test := refund("buggy.wasm.gz", layer)
			mustFail(t, o, test, `shop.invariant_refunds_are_covered is false`, `as alice +shop.refund\(\) waits`)
		})
		t.Run("model", func(t *testing.T) {
			o, test := refund("fixed.wasm.gz", layer)
			o.Model = func() any { return shopModel{} }
			mustFail(t, o, test, `^undecided: the model cannot judge .* calls between programs`)
		})
	})
}

type shopModel struct{}

func (shopModel) Deposit(int) {}
func (shopModel) Refund()     {}
func (shopModel) Total() int  { return 5 }

func TestTimersAndPropertiesAtRest(t *testing.T) {
	reminders := func(variant string) (Options, func(*Client)) {
		o := counter(NoRaft)
		o.Programs = []Program{{Path: "../testdata/apps/lost-timer/" + variant + ".wasm.gz", Name: "app"}}
		return o, func(c *Client) {
			c.Call("remind_in", 1)
			time.Sleep(2 * time.Second)
			var sent int
			if c.Call("sent").Scan(&sent); sent != 1 {
				c.Errorf("%d reminders were sent, want 1", sent)
			}
			c.Call("remind_in", 20)
			c.Upgrade(o.Programs[0].Path)
			time.Sleep(90 * time.Second)
		}
	}
	t.Run("fixed", func(t *testing.T) {
		o, test := reminders("fixed")
		Run(t, o, test)
	})
	t.Run("buggy", func(t *testing.T) {
		o, test := reminders("buggy")
		mustFail(t, o, test, `^app.at_rest_none_overdue is false`)
	})
}

// The simulator knows only the properties that all versions have.
func TestPropertyOfAnUpgrade(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		withoutShrinking(t)
		o := counter(layer)
		o.Programs[0].Upgrades = []string{"testdata/broken.wat"}
		mustFail(t, o, func(c *Client) {
			c.Call("increment")
			c.Upgrade("testdata/broken.wat")
		}, `^counter.invariant_never trapped`)
	})
}

func TestWhatDoesNotPass(t *testing.T) {
	for _, c := range []struct {
		name  string
		model func() any
		test  func(*Client)
		want  string
		// local is set if the layer makes no difference.
		local bool
	}{
		{name: "no call", test: func(*Client) {}, want: `nothing was tested .*: no call was answered`},
		{name: "panic", test: func(*Client) { panic("oops") }, want: `(?s)client 0: panic: oops.*run_test.go:\d+`},
		{name: "late failure", want: `client 0: late`, test: func(c *Client) {
			c.Call("increment")
			go func() { time.Sleep(5 * time.Second); c.Error("late") }()
		}},
		{name: "failure after the verdict", want: `client 0: later`, local: true, test: func(c *Client) {
			c.Call("increment")
			go func() { time.Sleep(drainTime + time.Second); c.Error("later") }()
		}},
		{name: "late call", want: `run_test.go:\d+: client 0: .* after the test's function has returned`,
			test: func(c *Client) {
				c.Call("increment")
				go func() { c.Error(c.Call("increment")) }()
			}},
		{name: "mutex held across a call", want: `(?s)because of goroutine \d+: it waits for a mutex.*run_test.go:\d+`,
			test: func(c *Client) {
				var mu sync.Mutex
				c.Parallel(2, func(c *Client) {
					mu.Lock()
					defer mu.Unlock()
					c.Call("increment")
				})
			}},
		{name: "failure with a locked mutex", want: `client \d: first`, local: true, test: func(c *Client) {
			var mu sync.Mutex
			c.Parallel(2, func(c *Client) {
				mu.Lock()
				c.Fatal("first")
			})
		}},
		{name: "no return", test: func(c *Client) { c.Call("get"); select {} }, want: `has not returned`, local: true},
		{name: "skip", test: func(c *Client) { c.Skip() }, want: `cannot skip`, local: true},
		{name: "unknown method", test: func(c *Client) { c.Call("set") }, want: `no method "set": want one of`,
			local: true},
		{name: "wrong arguments", test: func(c *Client) { c.Call("get", 1) }, want: `one string or \[\]byte`,
			local: true},
		{name: "stale update", test: func(c *Client) { c.Stale("increment") }, want: `is not a query`, local: true},
		{name: "replica without Raft", test: func(c *Client) { c.Leader() }, want: `cannot be NoRaft`, local: true},
		{name: "model lacks a method", model: func() any { return shopModel{} }, test: increment,
			want: `^undecided: .*has no exported method`},
		{name: "model is nil", model: func() any { return nil }, test: increment, want: `returned nil`, local: true},
		{name: "model panics", model: func() any { return (*counterModel)(nil) }, test: increment,
			want: `^the model: panic: .*nil pointer`, local: true},
	} {
		for _, layer := range []Layer{NoRaft, Simulated} {
			if layer == NoRaft || !c.local {
				t.Run(c.name+" "+string(layer), func(t *testing.T) {
					withoutShrinking(t)
					o := counter(layer)
					o.Model = c.model
					mustFail(t, o, c.test, c.want)
				})
			}
		}
	}
}

func TestWhatDoesNotPassOnClusters(t *testing.T) {
	for name, c := range map[string]struct {
		test func(*Client)
		want string
	}{
		"panic in a goroutine": {want: `^a goroutine of the test: panic: oops`, test: func(*Client) {
			go func() { panic("oops") }()
			time.Sleep(time.Second)
		}},
		"invalid fault": {want: `invalid fault "explode"`, test: func(c *Client) { c.Fault("explode") }},
		"harmless fault": {want: `no scripted fault had an effect`, test: func(c *Client) {
			c.Call("increment")
			c.Fault("loss nodes=all to=all rate=0.1")()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withoutShrinking(t)
			mustFail(t, counter(Simulated), c.test, c.want)
		})
	}
	t.Run("child does not reach Run", func(t *testing.T) {
		if childOf != "" {
			t.Skip()
		}
		mustFail(t, counter(Simulated), increment, `^undecided: .*must reach the same call of Run`)
	})
}

func TestRunTwiceIsRefused(t *testing.T) {
	Run(t, counter(NoRaft), increment)
	mustFail(t, counter(NoRaft), increment, `called twice`)
}

func TestInvalidOptions(t *testing.T) {
	mustFail(t, Options{Seeds: -1, Duration: time.Second, Layer: "real", Without: []string{"clocks"}}, increment,
		"seeds", "Duration", "layer", "Without")
}

func TestGeneratedPlans(t *testing.T) {
	all, without := tester{options: Options{Duration: minDuration}}, tester{options: Options{Duration: minDuration}}
	without.options.Without, without.took = []string{"clock"}, time.Second
	clocks, delayed := 0, 0
	for seed := range uint64(100) {
		clocks += strings.Count(strings.Join(all.generateSimulated(seed).Plan, "\n"), " clock ")
		tc := without.generateSimulated(seed)
		if p, err := tc.plan(); err != nil || strings.Contains(p.String(), " clock ") {
			t.Fatalf("seed %d: %v\n%s", seed, err, p)
		}
		if tc.Start > 0 {
			delayed++
		}
	}
	if clocks == 0 || delayed == 0 {
		t.Errorf("%d clock faults, and %d short tests that wait for a fault; want some of each", clocks, delayed)
	}
}

func TestPanicOfAProgram(t *testing.T) {
	longtest.Require(t, "builds a Go package")
	test := func(c *Client) {
		if err := c.Call("Crash").Err(); err == nil || !strings.Contains(err.Error(), "crashed") {
			c.Errorf("got %v, want the panic", err)
		}
		c.Call("Pop")
	}
	o := Options{Programs: store(t, ""), Layer: NoRaft, Seeds: 1}
	t.Run("fails", func(t *testing.T) { mustFail(t, o, test, `(?s)^Crash\(\) trapped: .*crashed.*MayPanic`) })
	t.Run("defect", func(t *testing.T) {
		mustFail(t, o, func(c *Client) { c.Call("Last") }, `//lockstep:accept runtime error: \(\*Store\).Last // REASON`)
	})
	t.Run("accepted", func(t *testing.T) {
		Run(t, o, func(c *Client) {
			if err := c.Call("Peek").Err(); err == nil || !strings.Contains(err.Error(), "index out of range") {
				c.Errorf("got %v, want the runtime error", err)
			}
			c.Call("Pop")
		})
	})
	t.Run("MayPanic", func(t *testing.T) {
		o.Programs[0].MayPanic = true
		Run(t, o, test)
	})
}

func TestParallelSubtests(t *testing.T) {
	for _, name := range []string{"a (1)", "a (1)", "b/[c]"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := counter("")
			o.Model = func() any { return new(counterModel) }
			Run(t, o, increment)
		})
	}
}

func TestFailureIsShrunkSavedAndRunFirst(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		f, o := folders{cases: t.TempDir(), reports: t.TempDir()}, counter(layer)
		o.Model = func() any { return &counterModel{wrongFrom: 2} }
		text := mustMatch(t, run(t, o, increment, f), `^increment\(\) disagrees with the model\n got: "2"\nwant: "3"`,
			`client \d +increment\(\) → "1"`, `again: +go test \S+/clustertest (-race )?-run '\^TestFailure\w+\$/\^\w+\$'\n?$`)
		checkShrunk(t, text, 2)
		name := map[Layer]string{NoRaft: `report\.txt`, Simulated: `report\.html`}[layer]
		if m := regexp.MustCompile(`report: (.*` + name + `)`).FindStringSubmatch(text); m == nil {
			t.Error("no report")
		} else if page, _ := os.ReadFile(m[1]); !strings.Contains(string(page), "disagrees with the model") {
			t.Errorf("%s lacks the failure", m[1])
		}
		running.Delete(t)
		mustMatch(t, run(t, o, increment, f), `want: "3"`, `found: +a saved case`)
		if saved, _ := savedCases(f.cases); len(saved) != 1 {
			t.Errorf("saved cases: %v, want one", saved)
		}
	})
}

// The files of testdata/format1 never change: they stand for the cases that users have saved.
func TestStoredCasesStillFail(t *testing.T) {
	onBothLayers(t, func(t *testing.T, layer Layer) {
		o := counter(layer)
		o.Model = func() any { return &counterModel{wrongFrom: 2} }
		mustMatch(t, run(t, o, increment, folders{cases: "testdata/format1", reports: t.TempDir()}),
			`want: "3"`, `found: +a saved case`)
	})
}

func TestUnreadableCase(t *testing.T) {
	for text, want := range map[string]string{
		`{"format": 6, "new": 1}`: "has format 6, and this version reads formats up to 5",
		`{"format": 1}`:           "is invalid",
		`{"format": 1, "se`:       "unexpected EOF",

		`{"format": 1, "rate": 1, "duration_ns": 5000000000, "plan": ["x"]}`: "plan:1",

		`{"format": 1, "rate": 1, "duration_ns": 5000000000, "pauses_ns": [1]}`:                "need format 2",
		`{"format": 2, "rate": 1, "duration_ns": 5000000000, "pauses_ns": [1], "plan": ["x"]}`: "which excludes pauses",
		`{"format": 2, "rate": 1, "duration_ns": 5000000000, "pauses_ns": [0]}`:                "invalid pause 0s",
		`{"format": 2, "rate": 1, "duration_ns": 5000000000, "steps": [{"pause_ns": -1}]}`:     "invalid pause -1ns",

		`{"format": 3, "rate": 1, "duration_ns": 5000000000, "outage_kinds": ["late"]}`:      "need format 4",
		`{"format": 4, "rate": 1, "duration_ns": 5000000000, "outage_kinds": ["lost"]}`:      `invalid kind of outage "lost"`,
		`{"format": 4, "rate": 1, "duration_ns": 5000000000, "outages": [{"kind": "late"}]}`: "invalid length 0s",
	} {
		t.Run("", func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "case.json"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			mustMatch(t, run(t, counter(NoRaft), increment, folders{cases: dir}), "case.json: .*"+want)
		})
	}
}
