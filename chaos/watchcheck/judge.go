package watchcheck

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/node/watch"
)

const (
	// maxJudged bounds the polls that are judged at a time, and so the judge's own load.
	maxJudged = 64
	// samplePause is the least time between two runs of a waiting poll's query. If a run ends more than that late, the
	// replica may have been suspended, so the earlier runs no longer count.
	samplePause = 250 * time.Millisecond
	// A change has lasted once it has been there for lastingTime, and for passFactor times the cost of all polls' runs.
	// That is three passes of a lane, each with a forecast.
	lastingTime = 3 * time.Second
	passFactor  = 60
	// maxShown bounds arguments and answers in a text, in characters.
	maxShown = 80
)

// Judge implements watch.Observer. It may observe several replicas.
type Judge struct {
	// Report is called for each poll that has an outcome, and for a violation. It is called concurrently.
	Report func(history.WatchReport)
	// RoundsNeverFail also makes it a violation to miss a change that only time causes. On a real leader, the round for
	// that can be held up for any time.
	RoundsNeverFail bool

	mu           sync.Mutex
	open, judged int // polls
	running      int // the judge's own queries
	// costliest is the highest estimate of a run's CPU time so far.
	costliest time.Duration
	shapes    shapeCache
	warned    []string // titles
}

// judgedPoll is a poll under a Judge.
type judgedPoll struct {
	watch.Poll
	judge  *Judge
	source watch.Source
	// index is that of the newest state at the start.
	index uint64
	began time.Time
	// mostOpen is the highest count of open polls that this one has seen. Judge.mu guards it.
	mostOpen int
	// isRandom is set once a run has used random numbers.
	isRandom atomic.Bool
}

// Begin implements watch.Observer.
func (j *Judge) Begin(source watch.Source, poll watch.Poll) (end func(watch.Answer, error)) {
	p := &judgedPoll{Poll: poll, judge: j, source: source, index: source.Head("").Index, began: time.Now()}
	isJudged := j.admit(p)
	ctx, stop := context.WithCancel(context.Background())
	if isJudged {
		go p.follow(ctx)
	}

	return func(a watch.Answer, err error) {
		stop()
		defer j.release(isJudged)
		if err != nil {
			return
		}

		if a.Token == p.Seen {
			j.Report(history.WatchReport{IsJudged: isJudged && !p.isRandom.Load() && !p.mayHaveMissed()})
			return
		}

		j.noteCost(0, a.Fuel)
		r := history.WatchReport{IsJudged: isJudged && !a.IsRandom, Warning: p.checkOrder(&a)}
		if isJudged {
			r.Violation = p.checkAnswer(&a)
		}
		j.Report(r)
	}
}

func (j *Judge) admit(p *judgedPoll) (isJudged bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.open++
	p.mostOpen = j.open

	isJudged = j.judged < maxJudged
	if isJudged {
		j.judged++
	}
	return isJudged
}

func (j *Judge) release(isJudged bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.open--
	if isJudged {
		j.judged--
	}
}

func (j *Judge) noteCost(elapsed time.Duration, fuel uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.costliest = max(j.costliest, watch.CostOf(elapsed, fuel))
}

func (j *Judge) countRunning(n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.running += n
}

// isOverdue reports whether the poll must have noticed a change that has lasted for the given time. The judge cannot
// tell while one of its queries is running, whose cost it does not know yet.
func (p *judgedPoll) isOverdue(lasted time.Duration) bool {
	p.judge.mu.Lock()
	defer p.judge.mu.Unlock()
	allowance := p.allowance()
	return p.judge.running == 0 && lasted > allowance
}

// allowance returns the time that a correct hub may take to deliver a change. The caller must hold Judge.mu.
//
// It never shrinks: a hub sets the turn of a poll once, and does not advance it when other watches end.
func (p *judgedPoll) allowance() time.Duration {
	p.mostOpen = max(p.mostOpen, p.judge.open)
	return lastingTime + time.Duration(p.mostOpen)*(passFactor*p.judge.costliest+time.Millisecond)
}

// run runs the poll's query on the newest state. at is as fsm.Query.Forecast. ok is false if the answer is random, and
// so says nothing about the poll's.
func (p *judgedPoll) run(at int64) (_ watch.Answer, ok bool) {
	q := p.Query
	q.Quiet = true
	q.Forecast = at

	p.judge.countRunning(1)
	defer p.judge.countRunning(-1)
	began := time.Now()
	r, err := p.source.Query(q)
	p.judge.noteCost(time.Since(began), r.Fuel)
	if r.IsRandom {
		p.isRandom.Store(true)
	}
	return watch.AnswerOf(r), err == nil && !r.IsRandom
}

// checkAnswer returns what is wrong with a new answer, or "".
func (p *judgedPoll) checkAnswer(a *watch.Answer) string {
	if a.Index < p.index {
		return fmt.Sprintf("the watch of %s went back: it got %s, from log entry %d, after entry %d had been applied",
			p.title(), show(a), a.Index, p.index)
	}
	if p.source.Head("").Index != a.Index {
		return ""
	}
	if want, ok := p.run(0); ok && want.Index == a.Index && want.Token != a.Token {
		return fmt.Sprintf("the watch of %s went back: it got %s for round %d, whose answer is %s",
			p.title(), show(a), a.Round, show(&want))
	}
	return ""
}

// dueAnswer returns the answer that the poll should get now, and reports whether there is one.
func (p *judgedPoll) dueAnswer() (a watch.Answer, isDue bool) {
	a, ok := p.run(0)
	if ok && a.WantsRecentTime {
		stored := a.Token
		a, ok = p.run(p.source.RoundTime().UnixNano())
		ok = ok && (a.Token == stored || p.judge.RoundsNeverFail) // otherwise the hub rightly waits for a round
	}

	// A first poll may be waiting for other polls' runs.
	return a, ok && p.Seen != "" && a.Token != p.Seen && p.source.IsLeader()
}

// mayHaveMissed reports whether a poll that ends without a new answer has one due, and was too short to be accused.
func (p *judgedPoll) mayHaveMissed() bool {
	j := p.judge
	j.mu.Lock()
	wasTooShort := time.Since(p.began) < p.allowance()+time.Second
	j.mu.Unlock()
	if !wasTooShort {
		return false
	}
	_, isDue := p.dueAnswer()
	return isDue
}

// follow reports a violation if the poll misses a lasting change. It returns when ctx ends.
func (p *judgedPoll) follow(ctx context.Context) {
	var since, last time.Time // of the runs that have all had an answer due
	wasMissed := false
	for pause := samplePause; ctxwait.Sleep(ctx, pause); {
		began := time.Now()
		a, isMissed := p.dueAnswer()
		now := time.Now()

		if !isMissed || !wasMissed || now.Sub(last) > pause+samplePause {
			since = now
		}
		last, wasMissed = now, isMissed

		if lasted := now.Sub(since); p.isOverdue(lasted) && ctx.Err() == nil {
			text := fmt.Sprintf("the watch of %s missed a lasting change: it still waits, though it has had an old answer "+
				"for %v. The answer is %s", p.title(), lasted.Round(time.Second), show(&a))
			p.judge.Report(history.WatchReport{IsJudged: true, Violation: text})
			return
		}
		pause = max(samplePause, maxJudged*now.Sub(began)) // all polls together take at most a core
	}
}

func (p *judgedPoll) title() string { return p.Title + " " + quote(p.Query.Arg) }

func show(a *watch.Answer) string {
	if reply, ok := codec.ParseJSONReply(a.Reply); ok && a.Status == fsm.StatusReplied {
		return quote(reply.Text)
	}
	return a.Status.String() + ": " + quote([]byte(a.Text))
}

func quote(text []byte) string {
	return textfile.Escape(textfile.Shorten(string(bytes.TrimSpace(text)), maxShown), "")
}
