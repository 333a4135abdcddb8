package sim

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
)

// The model predicts every result of a state machine, whose time often advances by a single nanosecond. It refuses each
// result after a change of its status or of a count.
func TestOperatorModel(t *testing.T) {
	module, err := canister.ParseWAT(operatorText)
	if err != nil {
		t.Fatal(err)
	}
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	machine, err := fsm.New(fsm.Config{Engine: engine})
	if err != nil {
		t.Fatal(err)
	}
	defer machine.Close()
	random := rand.New(rand.NewPCG(1, 1))
	last := &fsm.RoundResult{}
	apply := func(messages ...fsm.Message) {
		round := &fsm.Round{Time: last.Time + int64(random.IntN(3)/2)*int64(time.Second), Messages: messages}
		if last, err = machine.ApplyRound(last.Index+1, round); err != nil {
			t.Fatal(err)
		}
	}
	apply(fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: fsm.NewestRules}.Message())
	model, statuses := operatorModel{deleted: true}, map[fsm.Status]bool{}
	judge := func(m fsm.Message, r fsm.Result) {
		wrong, before := r, model
		if err := model.judge(&m, &r); err != nil {
			t.Fatalf("round %d, %s in state %+v: %v", last.Round, messageName(&m), before, err)
		}
		if statuses[r.Status] = true; len(r.Reply) == 32 {
			wrong.Reply = append([]byte(nil), r.Reply...)
			wrong.Reply[8*random.IntN(3)] += 2
		} else {
			wrong.Status++
		}
		if before.judge(&m, &wrong) == nil {
			t.Fatalf("round %d, %s: the model accepts %+v in place of %+v", last.Round, messageName(&m), wrong, r)
		}
	}
	undone := 0 // upgrades, by their guards
	for range 1500 {
		m := model.generate(random, module)
		if !model.accepts(&m) {
			continue
		}
		apply(m)
		r := last.Results[0]
		for r.Status == fsm.StatusPending {
			if apply(); len(last.Completed) > 0 {
				r = last.Completed[0].Result
			}
		}
		judge(m, r)
		if invariant.IsRefusal(r.Text) {
			undone++
		}
		read, err := machine.Query(fsm.Query{Canister: operatorCanister, Method: "get"})
		if err != nil {
			t.Fatal(err)
		}
		judge(fsm.Message{Kind: fsm.KindUpdate, Canister: operatorCanister, Method: "get"}, read.Result)
	}
	if undone == 0 {
		t.Error("no guard has undone an upgrade")
	}
	if len(statuses) != 5 {
		t.Errorf("statuses %v, want replied, rejected, no-reply, trapped and refused", statuses)
	}
}

// A timer can become due between a call and its callback. The callback's reply then precedes it, but no later one.
func TestOperatorCallbackPrecedesTimer(t *testing.T) {
	model := operatorModel{timer: 100}
	judge := func(method string, words ...uint64) error {
		reply, err := binary.Append(nil, binary.LittleEndian, words)
		if err != nil {
			t.Fatal(err)
		}
		return model.judge(&fsm.Message{Kind: fsm.KindUpdate, Method: method},
			&fsm.Result{Status: fsm.StatusReplied, Reply: reply})
	}
	if err := judge("call", 3, 3, 0, 100); err != nil {
		t.Error(err)
	}
	if judge("add", 4, 4, 0, 101) == nil {
		t.Error("the model accepts a later update before the timer")
	}
}
