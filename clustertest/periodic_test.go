package clustertest

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node"
)

// tickerWAT has the periodic method tick. Like the query get, it replies with the last digit of the count.
const tickerWAT = `(module
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (@custom "icp:private lockstep:go:periodic" "tick 1s\n")
  (memory 1)
  (data (i32.const 0) "0123456789")
  (global $count (mut i32) (i32.const 0))
  (func $answer (call $append (i32.rem_u (global.get $count) (i32.const 10)) (i32.const 1)) (call $reply))
  (func (export "canister_update tick")
    (global.set $count (i32.add (global.get $count) (i32.const 1)))
    (call $answer))
  (func (export "canister_query get") (call $answer)))`

type tickerModel struct{ count int }

func (m *tickerModel) Tick() string { m.count++; return m.Get() }
func (m *tickerModel) Get() string  { return strconv.Itoa(m.count % 10) }

func tickerOptions(t *testing.T) Options {
	path := filepath.Join(t.TempDir(), "ticker.wat")
	if err := os.WriteFile(path, []byte(tickerWAT), 0o600); err != nil {
		t.Fatal(err)
	}
	return Options{Programs: []Program{{Path: path}}, Model: func() any { return &tickerModel{} }}
}

// The leader's calls must not pass for a test that has reached the program.
func TestPeriodicCallsAloneDoNotPass(t *testing.T) {
	options := tickerOptions(t)
	got := failuresOf(t, func(t testing.TB) {
		cluster := Start(t, options)
		client, err := node.NewClient(node.ClientConfig{Addresses: cluster.Addrs}) // the model does not see its queries
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()

		for r := (node.Response{ReplyText: "0"}); r.ReplyText == "0"; time.Sleep(10 * time.Millisecond) {
			if r, err = client.Query(t.Context(), "ticker", "get", nil); err != nil {
				t.Fatal(err)
			}
		}
	})
	if !strings.Contains(got, "the model has judged no reply") {
		t.Errorf("the failures are %q", got)
	}
}

// The calls go on after a failover and a restart, and the model sees each of them once.
func TestStartCallsPeriodicMethods(t *testing.T) {
	longtest.Require(t, "waits for several periods of real time")
	cluster := Start(t, tickerOptions(t))
	c := cluster.Client()
	awaitTick := func() {
		t.Helper()
		deadline := time.Now().Add(realCallTimeout)
		for before := number(c, c.Call("get")); number(c, c.Call("get")) == before; time.Sleep(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatal("tick is not called")
			}
		}
	}

	awaitTick()
	awaitTick()
	old := c.Leader()
	cluster.Stop(old)
	awaitTick()
	cluster.Restart(old)
	awaitTick()
}

// tickless lacks the periodic method.
type tickless struct{}

func (tickless) Get() string { return "0" }

func TestRunCallsPeriodicMethods(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*Options)
		ticks  int
	}{
		"by default":      {change: func(*Options) {}, ticks: 3},
		"without a model": {change: func(o *Options) { o.Model, o.Layer = nil, NoRaft }, ticks: 3},
		"switched off":    {change: func(o *Options) { o.Without = []string{"periodic"} }},
		"not in the model": {change: func(o *Options) {
			o.Layer = NoRaft
			o.Model = func() any { return tickless{} }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := tickerOptions(t)
			o.Seeds = 1
			tc.change(&o)
			Run(t, o, func(c *Client) {
				c.Fault("for 10ms late") // this turns the generated faults off
				_, _ = fetch(c, "GET", c.URLs()[0]+"/v1/canisters/ticker/query/get", time.Minute)
				time.Sleep(500 * time.Millisecond)

				before := number(c, c.Call("get"))
				time.Sleep(3 * time.Second)
				if ticks := number(c, c.Call("get")) - before; ticks != tc.ticks {
					c.Errorf("%d ticks in 3 s", ticks)
				}
			})
		})
	}
}

func TestModelWithoutAPeriodicMethod(t *testing.T) {
	for want, change := range map[string]func(*Options){
		`(?s)no tick.*note: no //lockstep:every method was called, since the model lacks tick$`: func(*Options) {},

		`^Options.Periodic is set, but the model lacks tick`: func(o *Options) { o.Periodic = true },
		`Periodic is set, and Without has "periodic"`: func(o *Options) {
			o.Periodic = true
			o.Without = []string{"periodic"}
		},
	} {
		t.Run("", func(t *testing.T) {
			o := tickerOptions(t)
			o.Layer = NoRaft
			o.Model = func() any { return tickless{} }
			change(&o)
			mustFail(t, o, func(c *Client) { c.Errorf("no tick") }, want)
		})
	}
}

func expectNoTick(c *Client) {
	time.Sleep(1500 * time.Millisecond)
	if number(c, c.Call("get")) > 0 {
		c.Error("it has ticked")
	}
}

// The files of testdata/format5 never change.
func TestStoredPeriodicCasesStillFail(t *testing.T) {
	o := tickerOptions(t)
	o.Without = []string{"periodic"} // a case keeps its calls
	mustMatch(t, run(t, o, expectNoTick, folders{cases: "testdata/format5", reports: t.TempDir()}),
		"it has ticked", "found:  a saved case")
}

func TestOlderCasesHaveNoPeriodicCalls(t *testing.T) {
	o := tickerOptions(t)
	o.Layer = NoRaft
	ts := newTestTester(t, o, expectNoTick)
	ts.folders.cases = "testdata/format1"
	if err := ts.runSaved(); err != nil {
		t.Error(err)
	}
}

func TestPeriodicCallsDoNotShortenAPause(t *testing.T) {
	withoutShrinking(t)
	mustFail(t, withTimeout(t, tickerOptions(t).Programs[0].Path, 24*time.Hour), func(c *Client) {
		for began := time.Now(); c.Loop(); c.Call("get") {
			if time.Since(began) > 12*time.Hour {
				c.Error("the pause was long")
			}
		}
	}, "the pause was long")
}
