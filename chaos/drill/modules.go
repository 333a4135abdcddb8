package drill

import (
	"context"

	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
	"github.com/lockstep-raft/lockstep/node"
)

// maxIdleMessages is the number of messages after which a drill gives up waiting for the user's first successful update.
const maxIdleMessages = 200

// installsModules reports whether the user's canisters start from their modules, rather than from a stored state.
func (r *harness) installsModules() bool { return r.cfg.Load != nil && r.cfg.Load.State == nil }

// installModules installs the user's modules. It must precede any other installation, since their arguments and
// workload refer to the principals that they get in an empty cluster.
func (r *harness) installModules() error {
	if !r.installsModules() {
		return nil
	}
	for i := range r.calls.modules {
		if err := r.installModule(&r.calls.modules[i]); err != nil {
			return err
		}
	}
	return nil
}

func (r *harness) installModule(m *workload.Module) error {
	r.progress("installing " + m.Name)
	ctx, cancel := context.WithTimeout(node.WithCaller(r.ctx, m.Caller), r.timeout)
	defer cancel()
	response, err := r.change(ctx, m.Name, m.Installation())
	if err != nil {
		return wording.Errorf("install canister %s: %w", m.Name, err)
	}
	if response.Status != fsm.StatusReplied && response.Status != fsm.StatusNoReply {
		return m.NotInstalled(response.Status, response.Text)
	}
	return nil
}

// change sends a change of the drill's setup in a session, which repeats it until its outcome is known.
func (r *harness) change(ctx context.Context, name string, m fsm.Message) (node.Response, error) {
	session, err := r.client.OpenSession(ctx)
	if err != nil {
		return node.Response{}, err
	}
	return session.Change(ctx, name, m)
}

// awaitUpdate sends messages to newly installed canisters until an update succeeds, so that the checkpoints which the
// disaster hits hold state of the user's. If none does, the drill is undecided.
func (r *harness) awaitUpdate() error {
	if !r.installsModules() {
		return nil
	}
	r.progress("calling your program")
	for range maxIdleMessages {
		if r.callNext(); r.calls.anyUpdated() {
			return nil
		}
		if err := r.ctx.Err(); err != nil {
			return err
		}
		if err := r.died(); err != nil {
			return err
		}
	}
	why := r.calls.nothingDone()
	if len(why) == 0 {
		why = wording.Words("no update was sent")
	}
	r.idle = true
	return undecided("your program built no state to recover: %s", why)
}
