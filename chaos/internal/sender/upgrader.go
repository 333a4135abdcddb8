package sender

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
)

const (
	// upgradeSlots is the first history.Event.Slot for the judgement of an upgrade. Those below belong to properties.
	upgradeSlots = 1 << 20
	// warningNote begins a note that package check makes a warning of.
	warningNote = "warning: "
	// retryUpgradeEvery is the pause before another try to leave an older version.
	retryUpgradeEvery = time.Second
	// lastTries is the number of such tries after the clients have stopped.
	lastTries = 3
	// maxLateness is how long after its time an upgrade still begins. A backlog would fill the quiet period.
	maxLateness = time.Second
)

// Upgrader is the client that upgrades the user's canisters at the times in the plan.
type Upgrader struct {
	Client
	Monitor *propertymonitor.Monitor // may be nil
	Record  func(history.Event)
	// Sleep returns false if the clients must stop.
	Sleep func(time.Duration) bool
}

// upgraded is a canister that is upgraded.
type upgraded struct {
	*workload.Module
	slot uint32
	// old is set while it may still run the older version, and failed once an upgrade has shown that more are useless.
	old, failed bool
	// reason is why the last upgrade did not happen.
	reason string
}

// Upgrades reports whether the run needs an Upgrader.
func (w *Work) Upgrades() bool {
	return slices.ContainsFunc(w.Modules, func(m workload.Module) bool {
		return m.Upgrade != nil && (w.Spec.Upgrades != "" || m.Upgrade.From != nil)
	})
}

// UpgradesGo reports whether the run needs an UpgradeWatch. w may be nil.
func (w *Work) UpgradesGo() bool {
	isGo := func(m workload.Module) bool { return m.Upgrade != nil && m.IsGoPackage() }
	return w != nil && w.Upgrades() && slices.ContainsFunc(w.Modules, isGo)
}

// Run upgrades until the plan has no more times, or the clients must stop. A canister that still has its older version
// by then gets some last tries.
func (u *Upgrader) Run() {
	var canisters []*upgraded
	for i := range u.Work.Modules {
		if m := &u.Work.Modules[i]; m.Upgrade != nil {
			k := &upgraded{Module: m, slot: upgradeSlots + uint32(i), old: m.Upgrade.From != nil}
			canisters = append(canisters, k)
		}
	}

	began, times := time.Now(), u.Work.Spec.UpgradeTimes()
	for _, at := range times {
		if time.Since(began) > at+maxLateness {
			continue
		}
		if !u.Sleep(at - time.Since(began)) {
			break
		}
		for _, k := range canisters {
			u.upgrade(k)
		}
	}

	for _, k := range canisters {
		for left := lastTries; left > 0 && k.old && !k.failed; {
			running := u.Sleep(retryUpgradeEvery)
			if !running {
				left--
			}
			if !running || len(times) > 0 {
				u.upgrade(k)
			}
		}
		if k.old {
			u.Record(history.Event{Kind: history.Judged, Outcome: history.Unknown, Slot: k.slot,
				Text: fmt.Sprintf("the new version of %s was not tested, since the upgrade to it %s", k.Name,
					k.reason)})
		}
	}
}

// upgrade upgrades a canister once, and checks what it has kept.
func (u *Upgrader) upgrade(k *upgraded) {
	if k.failed {
		return
	}
	// The other clients' next update could hide what the upgrade has lost.
	defer u.Work.traffic.hold(0)
	before := u.answersBefore(k)

	msg := fsm.Message{Kind: fsm.KindUpgrade, Canister: k.Name, Module: k.Wasm, Arg: k.Upgrade.Arg, Caller: k.Caller}
	if msg.Arg == nil && !k.IsGoPackage() { // a Go package remembers its argument
		msg.Arg = k.Arg
	}
	r := u.update(&msg)
	if r.Status != fsm.StatusReplied && r.Status != fsm.StatusNoReply {
		u.judgeFailure(k, r)
		return
	}

	if k.old {
		k.old = false
		u.Monitor.Upgraded(k.Name, r.Round)
	}
	for _, name := range k.Properties.Invariants {
		u.ask(fsm.Query{Canister: k.Name, Method: name, Arg: []byte(appproperty.Arg), Caller: k.Caller})
	}
	u.compareAnswers(k, before, r.Round)
}

// judgeFailure judges an upgrade that did not happen, and so has left the canister as it was.
func (u *Upgrader) judgeFailure(k *upgraded, r fsm.Result) {
	switch {
	case r.Status == 0:
		k.reason = "got no answer"
		return
	case r.Status != fsm.StatusTrapped && r.Status != fsm.StatusOutOfFuel: // for example, calls are outstanding
		k.reason = fmt.Sprintf("ended %s: %s", r.Status, r.Text)
		return
	}

	// A program may refuse an upgrade, and limits may be too low for one. Another module than a Go package may also
	// want an argument that only the user knows, or hold a migration that cannot run twice.
	k.failed = true
	refused := k.IsGoPackage() && rejects.IsUpgradeRefusal(r.Text)
	due := k.old || k.IsGoPackage() && r.Status == fsm.StatusTrapped || k.Upgrade.Asked && k.Upgrade.From == nil
	switch {
	case refused:
		k.reason = "is refused: " + rejects.Brief(r.Text)
	case r.Status == fsm.StatusOutOfFuel:
		k.reason = "runs out of fuel: " + rejects.Brief(r.Text)
	default:
		k.reason = "traps: " + rejects.Brief(r.Text)
	}

	switch {
	case due && !refused && k.Upgrade.Judged:
		k.old = false // the violation says it all
		u.Record(history.Event{Kind: history.Judged, Outcome: history.Refused, Slot: k.slot, Round: uint64(r.Round),
			Text: fmt.Sprintf("%s:upgrade %s", k.Name, k.reason)})
	case !k.old:
		u.warn("no more upgrades of %s were tried, since one %s", k.Name, k.reason)
	}
}

func (u *Upgrader) warn(format string, args ...any) {
	u.Record(warning(format, args...))
}
