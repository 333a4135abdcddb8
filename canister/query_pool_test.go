package canister

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/memstore"
)

// printingWAT has a memory of one page, and a query that a test can hold in Env.Log.
const printingWAT = `(module
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "debug_print" (func $print (param i32 i32)))
  (memory 1)
  (func (export "canister_update grow") (drop (memory.grow (i32.const 1))) (call $reply))
  (func (export "canister_query print") (call $print (i32.const 0) (i32.const 1)) (call $reply)))`

// withQueryBytes runs test on a fake clock, with eight query slots. The canisters from install share one budget.
func withQueryBytes(t *testing.T, limit uint64, test func(t *testing.T, install func(text string) *rig)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	s := plainSetup()
	s.engine.QueryBytes = limit

	// The engine is shared, so it must not compile in the bubble.
	c := s.config(t)
	compile(t, c, wat(t, printingWAT))
	compile(t, c, wat(t, compositeWAT))

	synctest.Test(t, func(t *testing.T) {
		test(t, func(text string) *rig { return install(t, s, wat(t, text)) })
	})
	if used := c.Engine.queryBudget.used; used != 0 {
		t.Errorf("closed canisters hold %d bytes of the budget", used)
	}
}

// heldQueries are queries of printingWAT that do not end before finish.
type heldQueries struct {
	t      testing.TB
	begun  atomic.Int64
	resume chan struct{}
	all    sync.WaitGroup
}

func (r *rig) holdQueries(n int) *heldQueries {
	h := &heldQueries{t: r.t, resume: make(chan struct{})}
	env := r.env()
	env.Log = func(string) {
		h.begun.Add(1)
		<-h.resume
	}
	for range n {
		h.all.Go(func() {
			if out, err := r.Query(env, r.State(), Message{Method: "print"}); err != nil || out.Status != Replied {
				r.t.Errorf("query: %v, %v", out, err)
			}
		})
	}
	return h
}

func (h *heldQueries) wantRunning(n int64) *heldQueries {
	h.t.Helper()
	synctest.Wait()
	if got := h.begun.Load(); got != n {
		h.t.Errorf("%d queries run, want %d", got, n)
	}
	return h
}

func (h *heldQueries) finish() {
	close(h.resume)
	h.all.Wait()
}

func (r *rig) wantIdle(n int) {
	r.t.Helper()
	synctest.Wait()
	r.queries.mu.Lock()
	defer r.queries.mu.Unlock()
	if got := len(r.queries.idle); got != n {
		r.t.Errorf("%d idle instances, want %d", got, n)
	}
}

// queryUntilSwept sends one query at a time, for so long that all else expires.
func (r *rig) queryUntilSwept() {
	for range (queryIdleTimeout + querySweepInterval) / time.Second {
		want(r.t, r.query("print", ""), Replied, "")
		time.Sleep(time.Second)
	}
}

func TestQueryBudgetIsShared(t *testing.T) {
	withQueryBytes(t, 2*memstore.WasmPageSize, func(t *testing.T, install func(string) *rig) {
		a, b := install(printingWAT), install(printingWAT)
		start := time.Now()
		a.holdQueries(6).wantRunning(3).finish()
		b.holdQueries(6).wantRunning(1).finish()
		a.wantIdle(3)
		b.wantIdle(1)
		if waited := time.Since(start); waited != 0 {
			t.Errorf("queries waited %v for an idle instance", waited)
		}

		a.queryUntilSwept()
		a.wantIdle(1)
		b.holdQueries(6).wantRunning(3).finish()
	})
}

func TestQueryBudgetFollowsGrowth(t *testing.T) {
	withQueryBytes(t, 2*memstore.WasmPageSize, func(t *testing.T, install func(string) *rig) {
		r := install(printingWAT)
		for _, running := range []int64{3, 2, 1, 1} {
			r.holdQueries(4).wantRunning(running).finish()
			r.wantIdle(int(running))
			want(t, r.update("grow", ""), Replied, "")
		}
	})
}

func TestQueryBudgetYieldsToOneSlowQuery(t *testing.T) {
	withQueryBytes(t, 1, func(t *testing.T, install func(string) *rig) {
		r := install(printingWAT)
		held := r.holdQueries(4).wantRunning(1)
		time.Sleep(queryStallTimeout)
		held.wantRunning(2)
		time.Sleep(time.Hour)
		held.wantRunning(2).finish()

		// Quick queries do not keep the second instance, although they use it.
		for range queryIdleTimeout/querySweepInterval + 1 {
			held := r.holdQueries(2)
			synctest.Wait()
			held.finish()
			time.Sleep(querySweepInterval)
		}
		r.wantIdle(1)
	})
}

func TestQueryBudgetAdmitsNestedQueries(t *testing.T) {
	withQueryBytes(t, 1, func(t *testing.T, install func(string) *rig) {
		r := install(compositeWAT)
		depth := 0
		var ask func(Call) (Outcome, error)
		ask = func(Call) (Outcome, error) {
			depth++
			if depth == 4 {
				return r.query("look", ""), nil
			}
			return r.CompositeQuery(r.env(), r.State(), Message{Method: "ask"}, ask)
		}

		if out, err := ask(Call{}); err != nil || out.Status != Replied {
			t.Errorf("query: %v, %v", out, err)
		}
		r.wantIdle(4)
	})
}

func TestIdleQueryMemoryIsUnmapped(t *testing.T) {
	withQueryBytes(t, 1, func(t *testing.T, install func(string) *rig) {
		r := install(printingWAT)
		r.query("print", "")
		first := r.queries.idle[0]
		memory := first.memory()
		r.queryUntilSwept()
		synctest.Wait()
		if r.queries.idle[0] != first {
			t.Error("an instance in use was replaced")
		}
		r.wantIdle(1)

		time.Sleep(queryIdleTimeout + querySweepInterval)
		r.wantIdle(0)
		if err := unix.Msync(memory, unix.MS_ASYNC); err != unix.ENOMEM {
			t.Errorf("msync of the released memory: %v, want ENOMEM", err)
		}
		want(t, r.query("print", ""), Replied, "")
	})
}

func TestNoQueryBudget(t *testing.T) {
	withQueryBytes(t, 0, func(t *testing.T, install func(string) *rig) {
		r := install(printingWAT)
		r.holdQueries(9).wantRunning(8).finish()
		time.Sleep(time.Hour)
		r.wantIdle(8)
	})
}
