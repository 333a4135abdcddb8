package sim

import (
	_ "embed"
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

//go:embed operator.wat
var operatorText []byte

const (
	operatorCanister = "operator"
	// operatorPause is the operator's mean pause between two steps.
	operatorPause = 250 * time.Millisecond
)

// operator is a client that calls and manages a canister of its own, and compares each result with operatorModel. That
// finds wrong results on which all replicas agree. It repeats a message in its session until it is answered, so the
// model never has to guess an outcome.
type operator struct {
	*client
	model    operatorModel
	session  fsm.SessionID
	sequence uint64
}

// knowsAnswers reports whether the run has the comparisons of plan.Workload.Answers. They test Lockstep itself, so a
// run of a user's program or of another state machine has none.
func (c *cluster) knowsAnswers() bool {
	return c.plan.Workload.Answers != "" && c.opts.Load == nil && c.seams.NewMachine == nil
}

// hasOperator reports whether the run has an operator. Two workloads have none: they lower the cluster's limits and
// create canisters, which the model would have to know. A plan that allows data loss leaves nothing to expect, and bare
// raft does not wait for the answer to a pending message.
func (c *cluster) hasOperator() bool {
	w := &c.plan.Workload
	return c.knowsAnswers() && w.Answers == "all" && w.Name != "managed" && w.Name != "agents" &&
		!c.plan.Allow.Loss && !c.seams.Bare
}

// installOperator installs the operator's canister. It comes last, since workloads rely on their canisters' numbers.
func (c *cluster) installOperator() error {
	m, err := workload.ParseModule(operatorCanister, operatorText)
	if err != nil {
		return err
	}
	c.operatorModule = m.Wasm
	return c.install(m)
}

// startOperator starts the operator, if the run has one. Its client number follows those of the readers.
func (cs *clients) startOperator() {
	if w := &cs.c.plan.Workload; cs.c.hasOperator() {
		o := &operator{client: &client{clients: cs, number: w.Clients + 1 + readerCount(w), rng: cs.c.rng.fork()}}
		cs.wg.Go(o.run)
	}
}

func (o *operator) run() {
	for o.wait(time.Duration(o.rng.ExpFloat64()*float64(operatorPause))) && o.step() {
	}
}

// wait waits for the given time and chooses the replica of the next call. It reports whether the operator may go on.
func (o *operator) wait(d time.Duration) bool {
	select {
	case <-o.stop:
		return false
	case <-o.c.calm:
		return false
	case <-time.After(d):
		o.replica = 0
		o.replica = o.chooseReplica()
		return true
	}
}

// step opens the session, or makes one query or update. It reports whether the operator may go on.
func (o *operator) step() bool {
	if o.session == 0 {
		o.session = o.OpenSession()
		return true
	}
	if o.rng.IntN(5) == 0 {
		a, err := o.query(fsm.Query{Canister: operatorCanister, Method: "get"}, history.Query)
		get := fsm.Message{Kind: fsm.KindUpdate, Canister: operatorCanister, Method: "get"}
		return err != nil || o.report(&get, &a, o.model.judge(&get, &a.Result))
	}
	m := o.model.generate(o.rng, o.c.operatorModule)
	if !o.model.accepts(&m) {
		return true
	}
	o.sequence++
	m.Session, m.Sequence = o.session, o.sequence
	for {
		if a, err := o.send(m); err == nil {
			return o.report(&m, &a, o.model.judge(&m, &a.Result))
		}
		if !o.wait(operatorPause) {
			return false
		}
	}
}

// report records the verdict on an answer, and reports whether the answer was right.
func (o *operator) report(m *fsm.Message, a *node.Answer, wrong error) bool {
	e := history.Event{Kind: history.Inspected, Outcome: history.OK, Node: uint8(o.replica), Round: uint64(a.Round),
		Text: messageName(m)}
	if wrong != nil {
		e.Outcome, e.Text = history.Refused, fmt.Sprintf("%s in round %d: %v", e.Text, a.Round, wrong)
	}
	o.c.record(e)
	return wrong == nil
}
