package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm/invariant"
)

// Guard makes an upgrade a transaction. The replicas evaluate the invariants on the upgraded state, before any other
// message. If one is false that held before or is new, the old module and state stay, and the result is StatusRefused.
// The result's Text names the invariants that have caused that or, after a success, those that do not hold. Its Fuel is
// that of the hooks alone.
type Guard struct {
	// Invariants names Boolean queries of the new module, at most 4096. They run in this order, each with the fuel of a
	// query. If it is empty, package node fills it in from the module's properties.
	Invariants []string `cbor:"1,keyasint,omitempty"`
}

const maxInvariants = 4096

// guard returns the message's Guard, or nil.
func (m *Message) guard() *Guard {
	if m.Extra == nil {
		return nil
	}
	return m.Extra.Guard
}

// size returns an upper bound on the length of g's encoding, in bytes. g may be nil.
func (g *Guard) size() int {
	if g == nil {
		return 0
	}
	size := 8
	for _, name := range g.Invariants {
		size += 4 + len(name)
	}
	return size
}

func (m *Message) validateGuard() error {
	g := m.guard()
	switch {
	case g == nil:
		return nil
	case m.Kind != KindUpgrade:
		return errors.New("only an upgrade can have a guard")
	case len(g.Invariants) > maxInvariants:
		return fmt.Errorf("the upgrade has %d invariants, at most %d are allowed", len(g.Invariants), maxInvariants)
	}

	for _, name := range g.Invariants {
		if err := validateName("invariant", name, MaxMethodNameBytes); err != nil {
			return err
		}
	}
	return nil
}

// upgradeOptions returns the options for one execution of a client's message.
func (m *Message) upgradeOptions() canister.UpgradeOptions {
	options := canister.UpgradeOptions{SkipPreUpgrade: m.SkipPreUpgrade, Memory: m.Memory}
	if g := m.guard(); g != nil {
		options.Guard = &invariant.Guard{Names: g.Invariants}
	}
	return options
}

// upgradeResult returns the result of the upgrade c, with the findings of its guard if that has run.
func (w *roundWork) upgradeResult(c *command, outcome canister.Outcome) Result {
	guard, isGuarded := c.options.Guard.(*invariant.Guard)
	if isGuarded && guard.Refused() {
		return Result{Status: StatusRefused, Text: guard.Text(), Fuel: outcome.Fuel, Round: w.next.Round}
	}

	r := resultOf(outcome, w.next.Round)
	if isGuarded && r.Status == StatusReplied {
		r.Text = guard.Text()
	}
	return r
}
