// Package queue is a queue of jobs, as a state machine for hashicorp/raft. It imports nothing of Lockstep.
package queue

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// claimTimeout is how long a worker may take before another can claim its job.
const claimTimeout = time.Minute

var (
	errNoWorker   = errors.New("the command names no worker")
	errNoJob      = errors.New("no job is waiting")
	errNotClaimed = errors.New("the worker has not claimed this job")
)

// command is a log entry, in JSON.
type command struct {
	Op     string `json:"op"`
	Task   string `json:"task,omitempty"`
	Worker string `json:"worker,omitempty"`
	ID     uint64 `json:"id,omitempty"`
}

type job struct {
	ID   uint64
	Task string
	// Worker has claimed the job until Deadline. Both are zero for a new job.
	Worker   string
	Deadline time.Time
}

// Queue implements raft.FSM.
type Queue struct {
	mu   sync.Mutex
	jobs map[uint64]job
}

// NewQueue returns an empty queue.
func NewQueue() *Queue { return &Queue{jobs: map[uint64]job{}} }

// Apply returns the job that the entry has changed, or an error.
func (q *Queue) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		return err
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	switch c.Op {
	case "add":
		q.jobs[entry.Index] = job{ID: entry.Index, Task: c.Task}
		return q.jobs[entry.Index]
	case "claim":
		// AppendedAt is the leader's clock, and the same on every replica. It may jump when the leader changes, which
		// only ends a claim early or late. If correctness depends on the time, put that into the command.
		return q.claim(c.Worker, entry.AppendedAt)
	case "finish":
		return q.finish(c.Worker, c.ID)
	}
	return fmt.Errorf("unknown operation %q", c.Op)
}

// claim gives the worker the oldest job that is new or overdue.
func (q *Queue) claim(worker string, now time.Time) any {
	if worker == "" {
		return errNoWorker
	}

	for _, id := range slices.Sorted(maps.Keys(q.jobs)) {
		if j := q.jobs[id]; now.After(j.Deadline) {
			j.Worker = worker
			j.Deadline = now.Add(claimTimeout).UTC()
			q.jobs[id] = j
			return j
		}
	}
	return errNoJob
}

func (q *Queue) finish(worker string, id uint64) any {
	j := q.jobs[id]
	if worker == "" || j.Worker != worker {
		return errNotClaimed
	}
	delete(q.jobs, id)
	return j
}

// Len returns the number of unfinished jobs.
func (q *Queue) Len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.jobs)
}

// InvariantClaimsExpire checks that exactly the claimed jobs have a deadline.
func (q *Queue) InvariantClaimsExpire() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range q.jobs {
		if (j.Worker == "") != j.Deadline.IsZero() {
			return fmt.Errorf("job %d has the worker %q and the deadline %v", j.ID, j.Worker, j.Deadline)
		}
	}
	return nil
}

// Snapshot copies the jobs, since Raft applies further entries while it persists them.
func (q *Queue) Snapshot() (raft.FSMSnapshot, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return snapshot(maps.Clone(q.jobs)), nil
}

// Restore replaces all jobs: a lagging replica may have some that were finished since.
func (q *Queue) Restore(r io.ReadCloser) error {
	jobs := map[uint64]job{}
	if err := json.NewDecoder(r).Decode(&jobs); err != nil {
		return err
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.jobs = jobs
	return nil
}

type snapshot map[uint64]job

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}
