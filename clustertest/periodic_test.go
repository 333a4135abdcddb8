package clustertest

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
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

// The calls go on after a failover and a restart, and the model sees each of them once.
func TestStartCallsPeriodicMethods(t *testing.T) {
	longtest.Require(t, "waits for several periods of real time")
	path := filepath.Join(t.TempDir(), "ticker.wat")
	if err := os.WriteFile(path, []byte(tickerWAT), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster := Start(t, Options{Programs: []Program{{Path: path}}, Model: func() any { return &tickerModel{} }})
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
