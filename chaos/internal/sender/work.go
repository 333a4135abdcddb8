package sender

import (
	"math/rand/v2"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// Work is the workload of a plan's clients.
type Work struct {
	Spec     plan.Workload
	Workload *workload.Workload
	Modules  []workload.Module
	// Queries holds the queries that clients pick from at random. It must not be empty if Spec.Queries or Spec.Stale,
	// the fractions of calls that are queries, is above 0.
	Queries []workload.Message

	player  *playback.Player // nil without a corpus
	traffic traffic
}

// wantedQueries is the number of queries to generate for Work.Queries.
const wantedQueries = 16

// OpenWork reads the workload that a plan names.
func OpenWork(spec plan.Workload, load *workload.Load) (*Work, error) {
	w := &Work{Spec: spec}
	var err error
	if w.Workload, w.Modules, err = load.Open(spec.Name); err != nil {
		return nil, err
	}
	w.Queries = w.Workload.Queries(spec.Seed, wantedQueries)
	return w, nil
}

// OpenCorpus makes the clients play the corpus of the load, if it has one. clock is nil in real time.
func (w *Work) OpenCorpus(load *workload.Load, clock playback.Clock) (err error) {
	if load != nil && load.Corpus != nil {
		w.player, err = playback.NewPlayer(load.Corpus, w.Spec.Seed, clock, w.Modules)
	}
	return err
}

// NewClient returns a client that sends the corpus if there is one, and the messages of next.
func (w *Work) NewClient(line Line, random *rand.Rand, next func() workload.Message) *Client {
	c := &Client{Work: w, Line: line, Random: random, Next: next}
	if w.player != nil {
		played := w.player.Client(next)
		c.Next, c.Answered = played.Next, played.Answered
	}
	return c
}

// Stream returns the message stream of the given client. Clients are numbered from 0.
func (w *Work) Stream(client int) *workload.Stream {
	return w.Workload.Stream(w.Spec.Seed, client, max(w.Spec.Clients, 1))
}

func queryOf(m workload.Message) fsm.Query {
	return fsm.Query{Canister: m.Canister, Method: m.Method, Arg: m.Arg, Caller: m.Caller}
}
