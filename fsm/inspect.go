package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Inspect runs canister_inspect_message on the newest published state. refusal is empty if the canister accepts the
// update. A node calls Inspect before it proposes a message. The check is not replicated and is no security boundary:
// another node may admit the message. Inspect accepts a message without running the hook if the canister is missing, is
// not running or has no hook, or if the session has already seen the message.
func (m *Machine) Inspect(msg *Message) (refusal string, err error) {
	p, err := m.acquire()
	if err != nil {
		return "", err
	}
	refusal, err = m.inspect(p, msg)
	m.stopIfUnreadable(err)
	if releaseErr := m.release(p); err == nil {
		err = releaseErr
	}
	return refusal, err
}

func (m *Machine) inspect(p *published, msg *Message) (_ string, err error) {
	defer pagetrie.CatchUnreadable(&err)
	if p.state.hasRun(msg) {
		return "", nil
	}
	record := p.state.canisterNamed(msg.Canister)
	if record == nil || record.Life != Running || !record.live.Module().Has(canister.EntryInspect) {
		return "", nil
	}
	env := record.env(&p.state, callerOf(msg.Caller))
	env.Log = m.logOf(record.ID)
	if msg.fromPage() {
		env.Controllers = withoutAnonymous(env.Controllers)
	}
	outcome, err := record.live.Inspect(env, record.State, canister.Message{Method: msg.Method, Arg: msg.Arg})
	switch {
	case err != nil:
		return "", fmt.Errorf("inspect %s of canister %s at round %d: %w", msg.Method, msg.Canister, p.state.Round, err)
	case outcome.Accepted:
		return "", nil
	case outcome.Text != "":
		return frozen.Sprintf("canister %q did not accept the message: %s", msg.Canister, outcome.Text), nil
	}
	return frozen.Sprintf("canister %q did not accept the message", msg.Canister), nil
}
