package clustertest

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/chaos/watchcheck"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/inprocess"
	"github.com/lockstep-raft/lockstep/node/watch"
)

// newLocalPort returns service.port for the layer NoRaft. All replicas are the one machine, behind a leader's handlers.
func newLocalPort(m *localMachine) func(replica, client int) *simhttp.Server {
	server := sync.OnceValue(func() *simhttp.Server {
		life := m.run.ctx
		judge := &watchcheck.Judge{Report: m.run.service.watchChecked, RoundsNeverFail: true}
		api := node.MachineHandler(localPort{m},
			inprocess.Config{Life: life, Queried: m.run.service.queried, WatchObserver: judge})
		serve := func(w http.ResponseWriter, r *http.Request) {
			r.Host = "localhost"
			api.ServeHTTP(w, r)
		}

		// The lines of a stream stay single requests. The layer Simulated tests a replica's streams.
		return &simhttp.Server{Life: life, Handler: http.HandlerFunc(serve), IsInline: inprocess.IsCall}
	})
	return func(int, int) *simhttp.Server { return server() }
}

// localPort implements inprocess.Machine.
type localPort struct{ m *localMachine }

// random returns the source for the choices about a request that arrives now.
func (p localPort) random() *rand.Rand {
	return rand.New(rand.NewPCG(p.m.run.testCase.Seed, uint64(time.Now().UnixNano())))
}

func (p localPort) Submit(msg fsm.Message) (wait func(context.Context) (fsm.Answer, error), isPending bool) {
	a := p.m.submit(msg, p.random().Uint64())
	return func(ctx context.Context) (fsm.Answer, error) {
		answer, err := a.wait(ctx)
		return fsm.Answer{Result: answer.Result, Time: answer.Time}, err
	}, a != nil && a.done != nil
}

func (p localPort) Query(q fsm.Query, stale bool) (fsm.Answer, error) {
	var lag time.Duration
	if stale {
		lag = generateLag(p.random())
	}
	a, err := p.m.query(q, lag)
	return fsm.Answer{Result: a.Result, Time: a.Time}, err
}

func (p localPort) WatchSource() watch.Source { return localWatches(p) }

func (p localPort) Status() fsm.MachineStatus {
	p.m.mu.Lock()
	defer p.m.mu.Unlock()
	status := fsm.MachineStatus{Rules: fsm.NewestRules}
	for _, c := range p.m.canisters {
		status.Canisters = append(status.Canisters, fsm.CanisterStatus{ID: c.ID, Name: c.Name})
	}
	return status
}

func (p localPort) Interface(name string) (did string, found bool) {
	p.m.mu.Lock()
	defer p.m.mu.Unlock()
	for _, c := range p.m.canisters {
		if c.Name == name && c.Module != nil {
			text, _ := c.Module.Program.Metadata("candid:service")
			return string(text), true
		}
	}
	return "", false
}
