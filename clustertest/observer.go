package clustertest

import (
	"fmt"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// comparedRounds is how far a replica may lag and still have its roots compared by the observer.
const comparedRounds = 1 << 16

// observer compares the roots of a Cluster's replicas, and passes each round to the journal once. Rounds arrive in
// order, since a replica can restore only a checkpoint of rounds that some replica has applied.
type observer struct {
	run *execution

	mu     sync.Mutex
	newest fsm.RoundNumber
	roots  map[fsm.RoundNumber]pagetrie.Hash
}

// observed is the state machine of one replica.
type observed struct {
	node.Machine
	observer *observer
	replica  int
}

// Apply implements raft.FSM.
func (m *observed) Apply(entry *raft.Log) any {
	response := m.Machine.Apply(entry)
	if result, ok := response.(*fsm.RoundResult); ok {
		m.observer.applied(m, entry, result)
	}
	return response
}

func (o *observer) applied(m *observed, entry *raft.Log, result *fsm.RoundResult) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if result.Round <= o.newest {
		if root, known := o.roots[result.Round]; known && root != result.Root {
			o.run.fail(&failure{Text: fmt.Sprintf("after round %d replica %d has the root %s, and another has %s",
				result.Round, m.replica, result.Root, root)})
		}
		return
	}
	if o.roots == nil {
		o.roots = map[fsm.RoundNumber]pagetrie.Hash{}
	}
	o.newest, o.roots[result.Round] = result.Round, result.Root
	delete(o.roots, result.Round-comparedRounds)

	round, err := fsm.DecodeRound(entry.Data)
	if err != nil {
		panic(fmt.Sprintf("round %d was applied, but cannot be decoded: %v", result.Round, err))
	}
	r := sim.AppliedRound{Result: result}
	for i := range round.Messages {
		r.Messages = append(r.Messages, &round.Messages[i])
	}
	if o.run.journal.judge.hasModel() {
		r.Calling = sim.Calling(m.Status())
	}
	o.run.journal.applied(r)
}
