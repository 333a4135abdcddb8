package clustertest

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// counterLog feeds a journal with the calls of a correct counter.
type counterLog struct {
	*journal
	get   *request
	round int
}

func newCounterLog(t testing.TB, wrongFrom int) *counterLog {
	ps, err := loadPrograms(t, []Program{{Path: counterPath}})
	if err != nil {
		t.Fatal(err)
	}
	l := &counterLog{journal: newJournal(ps, func() any { return &counterModel{wrongFrom: wrongFrom} }, func() {}),
		get: &request{method: ps.List[0].Versions[0].exact("get")}}
	l.opened(1, "client 1")
	return l
}

func replied(n int) fsm.Result {
	return fsm.Result{Status: fsm.StatusReplied, Reply: strconv.AppendInt(nil, int64(n), 10), Round: fsm.RoundNumber(n)}
}

// increment adds a round with an increment, and with its duplicate.
func (l *counterLog) increment() {
	l.round++
	m := &fsm.Message{Kind: fsm.KindUpdate, Canister: "counter", Method: "increment", Session: 1,
		Sequence: uint64(l.round)}
	l.applied(sim.AppliedRound{Messages: []*fsm.Message{m, m}, Result: &fsm.RoundResult{Round: fsm.RoundNumber(l.round),
		Time: int64(l.round), Results: []fsm.Result{replied(l.round), replied(l.round)}}})
}

// query adds a query that has read the state after a round.
func (l *counterLog) query(round int) error {
	return l.queried(l.get, &node.Answer{Result: replied(round), Time: int64(round)}, "client 1", false)
}

// feed adds n calls, of which half are queries whose answers come 100 rounds late.
func (l *counterLog) feed(t testing.TB, n int) {
	for range n / 2 {
		l.increment()
		if err := l.query(max(1, l.round-100)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestJudgeTrailsTheLogByAWindow(t *testing.T) {
	const calls = 4 * windowEntries
	l := newCounterLog(t, calls/2)
	l.feed(t, calls)
	if len(l.window) > windowEntries || l.judge.judged < calls-windowEntries {
		t.Errorf("%d calls wait and %d are judged, of %d", len(l.window), l.judge.judged, calls)
	}
	if err := l.query(1); !errors.Is(err, errTooOld) {
		t.Errorf("a query behind the window got %v, want a refusal", err)
	}
	if f := l.finish(); f == nil || !strings.Contains(f.Text, strconv.Quote(strconv.Itoa(calls/2+1))) {
		t.Errorf("got the failure %+v, want one at the last call", f)
	}
}

func BenchmarkJudge(b *testing.B) {
	for _, calls := range []int{100_000, 1_000_000, 4_000_000} {
		b.Run(strconv.Itoa(calls), func(b *testing.B) {
			var most uint64
			for b.Loop() {
				l := newCounterLog(b, 0)
				for range 10 {
					l.feed(b, calls/10)
					var m runtime.MemStats
					b.StopTimer()
					runtime.GC()
					runtime.ReadMemStats(&m)
					b.StartTimer()
					most = max(most, m.HeapAlloc)
				}
				if f := l.finish(); f != nil || l.judge.judged != uint64(calls) {
					b.Fatalf("%d calls were judged, with the failure %+v", l.judge.judged, f)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*calls), "ns/call")
			b.ReportMetric(float64(most)/1e6, "live-MB")
		})
	}
}
