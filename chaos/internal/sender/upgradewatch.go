package sender

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/node"
)

// UpgradeWatch compares the fields of a Go package before and after a replica upgrades it to the same module. A client
// cannot do that, since a replica keeps no older state once an upgrade has replaced all pages. It is not safe for
// concurrent use.
type UpgradeWatch struct {
	Witness defect.UpgradeWitness
	// Record receives the defects and the warnings.
	Record func(history.Event)

	// warned has the canisters with a loss. The next upgrades would mostly repeat it.
	warned []string
}

// Apply applies an entry to m, and judges the upgrades among its messages (see MessagesOf). It changes no outcome.
func (w *UpgradeWatch) Apply(m node.Machine, entry *raft.Log, messages []fsm.Message) any {
	upgrades := upgradesIn(messages)
	if len(upgrades) == 0 {
		return m.Apply(entry)
	}

	// Errors in reading a state stem from faults, and the replica reports them itself.
	before, err := m.View(context.Background(), fsm.NewestRound)
	if err != nil {
		return m.Apply(entry)
	}
	defer func() { _ = before.Release() }()

	response := m.Apply(entry)
	result, applied := response.(*fsm.RoundResult)
	if !applied {
		return response
	}
	after, err := m.View(context.Background(), result.Round)
	if err != nil {
		return response
	}
	defer func() { _ = after.Release() }()

	for _, u := range upgrades {
		// A retry gets the result of an earlier round.
		if r := &result.Results[u.position]; r.Status == fsm.StatusReplied && r.Round == result.Round {
			w.judge(canisterIn(before, u.canister), canisterIn(after, u.canister), result.Round)
		}
	}
	return response
}

// loggedUpgrade is an upgrade in a round.
type loggedUpgrade struct {
	position int
	canister string
}

// MessagesOf returns an entry's messages, or nil if the entry is not a round.
func MessagesOf(entry *raft.Log) []fsm.Message {
	if entry.Type != raft.LogCommand {
		return nil
	}
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil {
		return nil // the state machine reports the error
	}
	return round.Messages
}

// upgradesIn returns the upgrades that have no argument of their own, and so should change nothing.
func upgradesIn(messages []fsm.Message) (upgrades []loggedUpgrade) {
	for i := range messages {
		m := &messages[i]
		if m.Kind == fsm.KindUpgrade && (len(m.Arg) == 0 || string(m.Arg) == appproperty.Arg) {
			upgrades = append(upgrades, loggedUpgrade{position: i, canister: m.Canister})
		}
	}
	return upgrades
}

func canisterIn(v *fsm.StateView, name string) *statesource.Canister {
	all := statesource.FromView(v)
	if i := slices.IndexFunc(all, func(c statesource.Canister) bool { return c.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

func (w *UpgradeWatch) judge(before, after *statesource.Canister, round fsm.RoundNumber) {
	// Under faults, another client's update may share the upgrade's round. An upgrade alone counts as two
	// executions, one for each module.
	alone := before != nil && after != nil && after.Version == before.Version+2
	if !alone || slices.Contains(w.warned, after.Name) {
		return
	}
	found, err := w.Witness.Judge(before, after)
	if err != nil {
		return
	}

	switch {
	case found.Loss != "":
		w.warned = append(w.warned, after.Name)
		text := fmt.Sprintf("an upgrade of %s has changed its state: %s", after.Name, found.Loss)
		e := warning("%s", text)
		if found.IsDefect {
			e.Text, e.Round = history.DefectNote+text+acceptAdvice(found.Name), uint64(round)
		}
		w.Record(e)
	case len(found.NotCompared) > 0:
		w.Record(warning("the state of %s was not compared in full across upgrades (%s)", after.Name,
			strings.Join(found.NotCompared, "; ")))
	}
}

func warning(format string, args ...any) history.Event {
	return history.Event{Kind: history.Note, Text: warningNote + fmt.Sprintf(format, args...)}
}
