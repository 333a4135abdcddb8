package watchcheck

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// source is a leader at log entry 5, whose query has the result that answer returns.
type source struct {
	watch.Source
	answer              func(q fsm.Query) string
	fuel                uint64
	deposed, readsClock bool
}

func result(json string, index uint64) fsm.QueryResult {
	reply := codec.JSONReply{Text: []byte(json)}.Append(nil)
	return fsm.QueryResult{Index: index, Status: fsm.StatusReplied, Reply: reply}
}

func (s source) Query(q fsm.Query) (fsm.QueryResult, error) {
	r := result(s.answer(q), 5)
	r.Fuel = s.fuel
	r.WantsRecentTime = s.readsClock
	return r, nil
}

func (s source) Head(string) fsm.Head { return fsm.Head{Index: 5} }
func (s source) RoundTime() time.Time { return time.Now() }
func (s source) IsLeader() bool       { return !s.deposed }

func always(json string) func(fsm.Query) string { return func(fsm.Query) string { return json } }

// reports collects the texts of a judge's reports.
type reports struct {
	mu      sync.Mutex
	text    string
	skipped int
}

func (all *reports) add(r history.WatchReport) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.text += r.Violation + r.Warning
	if !r.IsJudged {
		all.skipped++
	}
}

func pollAfter(json string) watch.Poll {
	return watch.Poll{Query: fsm.Query{Arg: []byte("[1] ")}, Title: "app.get",
		Seen: watch.AnswerOf(result(json, 0)).Token}
}

// Each poll has seen the answer "old", and waits for 8 s.
func TestJudge(t *testing.T) {
	const old, fresh = `"old"`, `"new"`
	expired := func(q fsm.Query) string { return map[bool]string{false: old, true: fresh}[q.Forecast != 0] }
	for name, tc := range map[string]struct {
		source          source
		roundsNeverFail bool
		got             fsm.QueryResult
		want            string
		skipped         int
	}{
		"no change": {source: source{answer: always(old)}, got: result(old, 0)},
		"a missed change": {source: source{answer: always(fresh)}, got: result(old, 0),
			want: `the watch of app.get [1] missed a lasting change: it still waits, though it has had an old answer for 3s. ` +
				`The answer is "new"`},
		"a change that is noticed only at the end": {source: source{answer: always(fresh)}, got: result(fresh, 5),
			want: "missed a lasting change"},
		"a costly query":   {source: source{answer: always(fresh), fuel: 4e9}, got: result(old, 0), skipped: 1},
		"a deposed leader": {source: source{answer: always(fresh), deposed: true}, got: result(old, 0)},
		"changes that do not last": {got: result(old, 0), source: source{answer: func(fsm.Query) string {
			return []string{old, fresh, `"other"`}[time.Now().Unix()%3]
		}}},
		"an answer that keeps changing": {got: result(old, 0), want: "missed a lasting change",
			source: source{answer: func(fsm.Query) string { return time.Now().Format(`"5.00"`) }}},
		"a suspended replica": {got: result(fresh, 5), source: source{answer: func(fsm.Query) string {
			if time.Now().Second() == 1 {
				time.Sleep(5 * time.Second)
			}
			return fresh
		}}},
		"an expiry whose round may be held up": {source: source{answer: expired, readsClock: true}, got: result(old, 0)},
		"a lease that has come and gone, while its round is held up": {got: result(old, 0),
			source: source{readsClock: true, answer: func(q fsm.Query) string {
				return map[bool]string{false: fresh, true: old}[q.Forecast != 0]
			}}},
		"a missed expiry": {source: source{answer: expired, readsClock: true}, roundsNeverFail: true, got: result(old, 0),
			want: "missed a lasting change"},
		"an older state": {source: source{answer: always(old)}, got: result(`"older"`, 4),
			want: `went back: it got "older", from log entry 4, after entry 5 had been applied`},
		"an older answer with a new round": {source: source{answer: always(old)}, got: result(`"older"`, 5),
			want: `went back: it got "older" for round 0, whose answer is "old"`},
		"a newer state": {source: source{answer: always(old)}, got: result(fresh, 6)},
	} {
		synctest.Test(t, func(t *testing.T) {
			var all reports
			end := (&Judge{Report: all.add, RoundsNeverFail: tc.roundsNeverFail}).Begin(tc.source, pollAfter(old))
			time.Sleep(8 * time.Second)
			end(watch.AnswerOf(tc.got), nil)

			synctest.Wait()
			if !strings.Contains(all.text, tc.want) || (tc.want == "" && all.text != "") || all.skipped != tc.skipped {
				t.Errorf("%s: got %q with %d skipped, want %q", name, all.text, all.skipped, tc.want)
			}
		})
	}
}

func TestPollsBeyondTheLimitAreCounted(t *testing.T) {
	var all reports
	j := &Judge{Report: all.add}
	for range 2 {
		var ends []func(watch.Answer, error)
		for range maxJudged + 3 {
			ends = append(ends, j.Begin(source{answer: always("1")}, pollAfter("1")))
		}
		for _, end := range ends {
			end(watch.AnswerOf(result("1", 5)), nil)
		}
	}
	if all.skipped != 6 {
		t.Errorf("%d polls were skipped, want 6", all.skipped)
	}
}

// The hub holds the answer for 5 s because of the other watches, which end meanwhile.
func TestAPacedPollOutlivesTheCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all reports
		j := &Judge{Report: all.add}
		end := j.Begin(source{answer: always("2")}, pollAfter("1"))
		var crowd []func(watch.Answer, error)
		for range 5000 {
			crowd = append(crowd, j.Begin(source{answer: always("1")}, pollAfter("1")))
		}

		time.Sleep(time.Second)
		for _, end := range crowd {
			end(watch.Answer{}, context.Canceled)
		}
		time.Sleep(4 * time.Second)
		end(watch.AnswerOf(result("2", 5)), nil)

		synctest.Wait()
		if all.text != "" {
			t.Errorf("got %q", all.text)
		}
	})
}

func TestOnlyAnotherOrderGetsAWarning(t *testing.T) {
	for _, tc := range []struct {
		before, after string
		warns         bool
	}{
		{before: `["a","b"]`, after: `["b","a"]`, warns: true},
		{before: `{"Items":[{"ID":1},{"ID":2}],"N":2}`, after: `{"Items":[{"ID":2},{"ID":1}],"N":2}`, warns: true},
		{before: `"a, b, c"`, after: `"c, a, b"`, warns: true},
		{before: `["a","a","b"]`, after: `["a","b","b"]`},
		{before: `{"a":1,"b":2}`, after: `{"a":2,"b":1}`},
		{before: `[["a"],["b","c"]]`, after: `[["b"],["a","c"]]`},
		{before: `"12"`, after: `"21"`},
		{before: `"a b"`, after: `"a,b"`},
		{before: `[9007199254740993]`, after: `[9007199254740992]`},
		{before: `[1]`, after: `["1"]`},
	} {
		var all reports
		j := &Judge{Report: all.add}
		j.Begin(source{answer: always(tc.before)}, pollAfter("null"))(watch.AnswerOf(result(tc.before, 5)), nil)
		j.Begin(source{answer: always(tc.after)}, pollAfter(tc.before))(watch.AnswerOf(result(tc.after, 5)), nil)
		if strings.Contains(all.text, "only in its order") != tc.warns {
			t.Errorf("%s, then %s: got %q", tc.before, tc.after, all.text)
		}
	}
}
