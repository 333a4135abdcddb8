package httpapi

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// A goroutine and a timer for each message would cost more than a small query does. But a stream's updates finish their
// rounds in the order of their lines, and its queries get their read indexes in that order. So a few goroutines can
// wait for them in turn, and find most of them ready.

// deadlineSlack is how late a timeout may be reported because its message is queued behind one with a later deadline.
// Clients round their timeouts to milliseconds.
const deadlineSlack = 5 * time.Millisecond

// streamWorkers runs the jobs that wait for a stream's messages and write their outcomes. Only one goroutine may call
// queue, run and wait.
type streamWorkers struct {
	updates, queries lane
	// spare holds the jobs that cannot wait in a lane. It has no buffer, and grows by a goroutine when all are busy.
	spare lane
	group sync.WaitGroup
}

// lane is a queue of jobs, with up to limit goroutines. They are reused, since their stacks have already grown.
type lane struct {
	jobs           chan func()
	started, limit int
	unfinished     atomic.Int64
	latest         time.Time // no unfinished job has a later deadline
}

func newStreamWorkers() *streamWorkers {
	return &streamWorkers{
		updates: lane{jobs: make(chan func(), wire.StreamWindow), limit: 1},
		queries: lane{jobs: make(chan func(), wire.StreamWindow), limit: streamQueries},
		spare:   lane{jobs: make(chan func()), limit: wire.StreamWindow},
	}
}

// queue runs a job after those in the lane, or concurrently with them if their deadlines are later than its own.
func (w *streamWorkers) queue(l *lane, deadline time.Time, job func()) {
	switch {
	case l.unfinished.Load() == 0 || deadline.After(l.latest):
		l.latest = deadline
	case l.latest.Sub(deadline) > deadlineSlack:
		l = &w.spare
	}
	w.add(l, job)
}

// run runs a job concurrently with all others.
func (w *streamWorkers) run(job func()) { w.add(&w.spare, job) }

func (w *streamWorkers) add(l *lane, job func()) {
	if l.unfinished.Add(1) > int64(l.started) && l.started < l.limit {
		l.started++
		w.group.Go(func() {
			for job := range l.jobs {
				job()
				l.unfinished.Add(-1)
			}
		})
	}
	l.jobs <- job
}

// wait waits for all jobs, and ends the goroutines.
func (w *streamWorkers) wait() {
	close(w.updates.jobs)
	close(w.queries.jobs)
	close(w.spare.jobs)
	w.group.Wait()
}
