//go:build unix

package fsm

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// hostileWAT has a method for each way to hold a round for long. Its memory is as large as a new cluster allows, and "link" has made one
// ring of all its lines of 64 bytes, so that a processor that follows it waits for memory each time.
const hostileWAT = `(module
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "stable64_grow" (func $stable_grow (param i64) (result i64)))
  (import "ic0" "stable64_write" (func $stable_write (param i64 i64 i64)))
  (memory 2048)
  (global $mask i32 (i32.const 0x07ffffff))
  (global $from (mut i32) (i32.const 0))
  (global $last (mut i32) (i32.const 0))
  (func $next (param $at i32) (result i32) (i32.and (i32.add (local.get $at) (i32.const 4096)) (global.get $mask)))
  (func (export "canister_update link") (local $n i32) (local $to i32) ;; a part of 64 MiB, 2 million lines at most
    (loop $l
      (local.set $to (i32.and (i32.add (i32.mul (global.get $from) (i32.const 1664525)) (i32.const 1013904223)) (i32.const 0xfffff)))
      (i32.store (i32.shl (global.get $from) (i32.const 6)) (i32.shl (local.get $to) (i32.const 6)))
      (global.set $from (local.get $to))
      (br_if $l (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 0x80000))))
    (call $reply))
  (func (export "canister_update ring") (local $at i32)
    (loop $l (local.set $at (i32.load (local.get $at))) (br $l)))
  (func (export "canister_update pages-and-loads") (local $at i32)
    (loop $p
      (i32.store offset=32 (local.get $at) (i32.add (i32.load offset=32 (local.get $at)) (i32.const 1)))
      (br_if $p (local.tee $at (call $next (local.get $at)))))
    (loop $l (local.set $at (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (local.get $at)))))))))))))))))))))))))))))))))) (br $l)))
  (func (export "canister_update nested-loads") (local $at i32)
    (loop $l (local.set $at (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (i32.load (local.get $at)))))))))))))))))))))))))))))))))) (br $l)))
  (func $far (param $i i32) (result i32) (i32.and (i32.add (i32.mul (local.get $i) (i32.const 1664525)) (i32.const 1013904223)) (i32.const 0x1fffff)))
  (func (export "canister_update link-all") (local $n i32) (local $to i32) ;; an eighth of the ring at a time, behind the other one
    (loop $l
      (local.set $to (call $far (global.get $last)))
      (i32.store offset=4 (i32.shl (global.get $last) (i32.const 6)) (i32.shl (local.get $to) (i32.const 6)))
      (global.set $last (local.get $to))
      (br_if $l (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 0x40000))))
    (call $reply))
  (func (export "canister_update scattered") (local $at i32) (local $n i32)
    (loop $p
      (local.set $at (i32.and (call $far (local.get $at)) (i32.const 0x7fff)))
      (i32.store offset=32 (i32.shl (local.get $at) (i32.const 12)) (i32.add (i32.load offset=32 (i32.shl (local.get $at) (i32.const 12))) (i32.const 1)))
      (br_if $p (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 0x8000))))
    (local.set $at (i32.const 0))
    (loop $l (local.set $at (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (i32.load offset=4 (local.get $at)))))))))))))))))))))))))))))))))) (br $l)))
  (func (export "canister_update each-page-once") (local $at i32)
    (loop $l
      (i32.store offset=64 (local.get $at) (i32.add (i32.load offset=64 (local.get $at)) (i32.const 1)))
      (br_if $l (local.tee $at (call $next (local.get $at)))))
    (call $reply))
  (func (export "canister_update write-pages") (local $at i32)
    (loop $l
      (i32.store offset=64 (local.get $at) (i32.add (i32.load offset=64 (local.get $at)) (i32.const 1)))
      (local.set $at (call $next (local.get $at)))
      (br $l)))
  (func (export "canister_update read-pages") (local $at i32)
    (loop $l (drop (i32.load offset=64 (local.get $at))) (local.set $at (call $next (local.get $at))) (br $l)))
  (func (export "canister_update roots") (local $x f64)
    (local.set $x (f64.const 3))
    (loop $l
      (local.set $x (f64.sqrt (f64.sqrt (f64.sqrt (f64.sqrt (f64.div (f64.const 7) (local.get $x)))))))
      (br $l)))
  (func (export "canister_update fill") (loop $l (memory.fill (i32.const 0x4000000) (i32.const 7) (i32.const 0x1000000)) (br $l)))
  (func (export "canister_update heap-and-stable") (local $at i32) (local $s i64)
    (loop $l
      (i32.store offset=64 (local.get $at) (i32.add (i32.load offset=64 (local.get $at)) (i32.const 1)))
      (br_if $l (local.tee $at (call $next (local.get $at)))))
    (drop (call $stable_grow (i64.const 16384)))
    (loop $m
      (call $stable_write (local.get $s) (i64.const 64) (i64.const 8))
      (local.set $s (i64.and (i64.add (local.get $s) (i64.const 4096)) (i64.const 0x3fffffff)))
      (br $m)))
  (func (export "canister_update stable-pages") (local $at i64)
    (drop (call $stable_grow (i64.const 16384)))
    (loop $l
      (call $stable_write (local.get $at) (i64.const 64) (i64.const 8))
      (local.set $at (i64.and (i64.add (local.get $at) (i64.const 4096)) (i64.const 0x3fffffff)))
      (br $l))))`

// BenchmarkLongestRound measures a round with one hostile message in a new cluster, and one that takes them from the queue. The processor
// time is what counts on a machine that does other work.
func BenchmarkLongestRound(b *testing.B) {
	r := newReplica(b, Config{Engine: newEngine(b, canister.OptSpeed, sharedCache)})
	wantStatus(b, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules2}.Message()), StatusReplied)
	wantStatus(b, r.one(Message{Kind: KindInstall, Canister: "hostile", Module: must(canister.ParseWAT([]byte(hostileWAT)))}), StatusReplied)
	wantStatus(b, r.one(Message{Kind: KindInstall, Canister: "caller", Module: puppet(b, "")}), StatusReplied)
	for _, part := range strings.Fields("link link" + strings.Repeat(" link-all", 8)) {
		wantStatus(b, r.one(update("hostile", part, "")), StatusReplied)
	}
	for _, method := range strings.Fields("scattered ring nested-loads pages-and-loads each-page-once write-pages read-pages roots fill stable-pages heap-and-stable") {
		b.Run(method, func(b *testing.B) {
			var fuel uint64
			began := processorTime()
			for b.Loop() {
				fuel = r.one(update("hostile", method, "")).Fuel
			}
			b.ReportMetric(float64(fuel), "fuel")
			b.ReportMetric((processorTime()-began).Seconds()/float64(b.N), "cpu-s/op")
		})
	}
	b.Run("queue", func(b *testing.B) {
		var spent time.Duration
		taken := 0
		for b.Loop() {
			b.StopTimer()
			calls := strings.Repeat(string(call{to: 1, method: "each-page-once"}.script()), 8)
			wantStatus(b, r.one(run("caller", script(calls)+reply(""))), StatusReplied)
			began := processorTime()
			b.StartTimer()
			r.apply(&Round{})
			spent, taken = spent+processorTime()-began, taken+8-r.Status().Canisters[0].Queued
			b.StopTimer()
			r.rest()
			b.StartTimer()
		}
		b.ReportMetric(float64(taken)/float64(b.N), "messages")
		b.ReportMetric(spent.Seconds()/float64(b.N), "cpu-s/op")
	})
}

// processorTime is what this process has used.
func processorTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
