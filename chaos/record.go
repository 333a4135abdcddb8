package chaos

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// record is the history of a run: the events of its replicas and clients, which the checkers verify as they arrive. The
// checkers expect a chaos run and demand progress only after its faults have ended. This run has no faults, so
// history.Healed is recorded before the clients start.
type record struct {
	recorder *history.Recorder
	suite    *check.Suite
	report   *report.Run // nil unless a report was asked for
	began    time.Time
	calls    atomic.Uint64
	// violated is closed at the first violation.
	violated chan struct{}
	once     sync.Once
	busy     localcluster.BusyWatch

	mu     sync.Mutex
	over   bool     // set by end; later events are dropped
	rounds []uint64 // the newest round that each replica has reported
	newest uint64   // the newest round that any replica or client has reported
}

// recordWindow is the number of recent rounds that the checkers remember (check.Config.Window). It bounds their memory,
// since a run may last for weeks.
const recordWindow = 1 << 15

// endless is an event limit that no run reaches.
const endless = math.MaxInt

// newRecord starts a history, completing the header from the plan. dir is the report directory, or "" for none. load
// may be nil.
func newRecord(header history.Header, p *plan.Plan, load *workload.Load, dir string) (*record, error) {
	header.Seed, header.Plan, header.Layer = p.Seed, history.DigestOf([]byte(p.String())), "real"
	r := &record{violated: make(chan struct{}), began: time.Now(), rounds: make([]uint64, header.Replicas),
		suite: check.New(check.Config{Header: header, Window: recordWindow, Bounds: []check.Bound{}})}
	config := history.RecorderConfig{Header: header, Observe: func(e *history.Event) {
		if r.suite.Observe(e) != nil {
			r.once.Do(func() { close(r.violated) })
		}
	}}
	config.Judge = sender.NewTrapWatch(load).Judge

	var err error
	if dir == "" {
		config.MaxEvents = endless // none is kept
		r.recorder, err = history.NewRecorder(config)
	} else if r.report, err = report.Create(dir, p.String(), config); err == nil {
		r.recorder = r.report.Recorder()
	}
	return r, err
}

// add records an event with the current time.
func (r *record) add(e history.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return
	}
	e.At = time.Since(r.began)
	r.recorder.Add(e)
	r.busy.Observe(&e)
	switch e.Kind {
	case history.Started, history.Installed, history.Applied:
		r.rounds[e.Node-1] = e.Round
		r.newest = max(r.newest, e.Round)
	case history.Returned:
		r.newest = max(r.newest, e.Round)
	}
}

// newestRound returns the newest round that a replica has applied or that appeared in a response to a client.
func (r *record) newestRound() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newest
}

// reached reports whether the history shows that every replica has reached the round. The history can lag behind what
// the Observer's polls show.
func (r *record) reached(round uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(r.rounds, func(reported uint64) bool { return reported < round })
}

// end records the final event. Later events are dropped.
func (r *record) end(last history.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last.At, r.over = time.Since(r.began), true
	r.recorder.Add(last)
}
