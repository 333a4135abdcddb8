package diagnose

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/internal/shrink"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// The most calls that are replayed without Raft, and the most bytes of their arguments.
const maxCalls, maxArgBytes = 50_000, 64 << 20

// calls holds what one canister has run, in the order of the log.
type calls struct {
	// installation is the message with which the calls begin, or nil if the log lacks it.
	installation *fsm.Message
	// installedAt is the time of the installation, in Unix nanoseconds.
	installedAt int64
	// checkpoint is the folder of the state in which the calls begin if there is no installation.
	checkpoint string
	// round is the last round in that checkpoint.
	round fsm.RoundNumber
	// module is the canister's first module. Its Wasm is nil until the canister has one.
	module workload.Module

	// limits has the text of each change of limits.
	limits []string
	// upgradeArg is the argument of the last upgrade to the same module.
	upgradeArg []byte
	// list has the calls and upgrades.
	list []timedStep
	// argBytes is the total size of the arguments in list.
	argBytes int
	// succeeded has the successful calls, whose replies may have issued IDs.
	succeeded *value.Call
	// messages caches the decoded arguments and replies.
	messages value.Cache
	// obstacle says why the list cannot be replayed, or is "".
	obstacle string
}

// timedStep is a step with the time of its round, in Unix nanoseconds.
type timedStep struct {
	sequence.Step
	time int64
}

// anonymous is the principal of a call without a caller.
var anonymous = []byte{4}

func callerOf(m *fsm.Message) []byte {
	if len(m.Caller) == 0 {
		return anonymous
	}
	return m.Caller
}

// add notes a message that has run. Stops and starts are left out, as are the calls that they made the canister refuse.
func (c *calls) add(m *fsm.Message, r *fsm.Result, time int64) {
	step := sequence.Step{Canister: m.Canister}
	switch {
	case c.obstacle != "":
	case m.Kind == fsm.KindUpdate:
		step.Action, step.Caller, step.Method, step.Arg = sequence.Call, callerOf(m), m.Method, m.Arg
	case r.Status != fsm.StatusReplied: // a failed change of the canister is left out
	case m.Kind == fsm.KindInstall && c.module.Wasm == nil:
		c.installation, c.installedAt = m, time
	case m.Kind == fsm.KindLimits:
		c.limits = append(c.limits, string(m.Arg))
	case m.Kind == fsm.KindUpgrade && bytes.Equal(m.Module, c.module.Wasm):
		step.Action, c.upgradeArg = sequence.Upgrade, m.Arg
	case m.Kind != fsm.KindStop && m.Kind != fsm.KindStart:
		c.obstacle = fmt.Sprintf("round %d replaces the program", r.Round)
	}
	if step.Action == 0 {
		return
	}

	// Labels are even, which leaves room for the waits.
	step.Label = 2 * (len(c.list) + 1)
	if step.Action == sequence.Call {
		c.bind(&step, r)
	}

	c.list = append(c.list, timedStep{step, time})
	if c.argBytes += len(step.Arg); len(c.list) > maxCalls || c.argBytes > maxArgBytes {
		c.obstacle = "there are too many"
	}
}

// bind finds the references of a call: the values in its argument that earlier replies have issued. r is its result.
// Without Raft, the program issues other random IDs, which the replay puts in their place.
func (c *calls) bind(step *sequence.Step, r *fsm.Result) {
	if c.messages == nil {
		c.messages = value.Cache{}
	}

	step.References = c.messages.Bind(c.succeeded, step.Arg, nil)
	if len(r.Reply) <= value.MaxMessageBytes && callresult.Of(r.Status.String(), r.Reply, nil) == callresult.Succeeded {
		reply := bytes.Clone(r.Reply)
		c.succeeded = c.succeeded.Then(value.Call{Label: step.Label, Arg: step.Arg, Reply: reply,
			Decoded: c.messages.InJSON(reply)})
	}
}

// errOtherEnd reports that the calls alone do not fail as the log does.
var errOtherEnd = errors.New("the calls do not fail in the same way")

// shrinkCalls replays the calls without Raft, and shrinks them.
func (d *diagnoser) shrinkCalls(ctx context.Context, r *replayed) (runner.Account, error) {
	alone, f, err := d.replayCalls(ctx, r, 0)
	if err != nil {
		return runner.Account{}, err
	}
	defer func() { _ = alone.Close() }() // its results are complete by then

	// Times read best if the installation is at midnight, but a program may depend on the time of day.
	if c := &r.calls; c.installation != nil {
		if moved, g, err := d.replayCalls(ctx, r, c.installedAt%int64(24*time.Hour)); err == nil {
			_ = alone.Close()
			alone, f = moved, g
		}
	}

	before := countCalls(f.Trace.Steps())
	if before == 0 && r.calls.installation == nil { // the cause lies before the checkpoint
		return runner.Account{}, fmt.Errorf("no log reaches back beyond round %d", r.calls.round)
	}

	v, err := shrink.Violation(ctx, alone, f, shrink.Confirmation{Engine: d.engine, Phase: func(string) {}})
	switch {
	case err != nil:
		return runner.Account{}, err
	case !v.Confirmed || v.Story == nil:
		return runner.Account{}, errOtherEnd
	}

	if v.Story.Summary, err = summary(alone.Target, v, &r.calls, before); err != nil {
		return runner.Account{}, err
	}
	if v.ShrinkingCut {
		v.Story.Notes = append(v.Story.Notes, "Shrinking ended early, so fewer calls may do.")
	}
	if given := d.module(d.canister); given != nil && given.Hash != r.calls.module.Hash {
		v.Obstacle = "the cluster ran another version of the package"
	}
	return v.Account, nil
}

// summary returns the first line of the story of v. before is the number of calls before shrinking.
func summary(t *runner.Target, v *runner.Failure, c *calls, before int) (string, error) {
	shrunk, err := t.Parse("the shrunk calls", v.Text)
	if err != nil {
		return "", err
	}

	// Faults may have shaped the state in a checkpoint.
	text := story.NoFaults
	if c.installation == nil {
		text = fmt.Sprintf("From the state after round %d on, it needs no faults", c.round)
	}
	if slices.ContainsFunc(shrunk.Steps, func(s sequence.Step) bool { return s.Action == sequence.Upgrade }) {
		text += " but an upgrade"
	}
	if after := countCalls(shrunk.Steps); after < before {
		return fmt.Sprintf("%s. Shrunk from %s to %d:", text, display.Count(uint64(before), "call"), after), nil
	}
	return text + ":", nil
}

func countCalls(steps []sequence.Step) (n int) {
	for _, s := range steps {
		if s.Action == sequence.Call {
			n += max(s.Times, 1)
		}
	}
	return n
}

// replayCalls makes the calls on a new machine, with their times in the log moved back by earlier nanoseconds. It fails
// unless they break the property as the log did. The caller must close the runner.
func (d *diagnoser) replayCalls(ctx context.Context, r *replayed, earlier int64) (*runner.Runner,
	*runner.Counterexample, error) {
	target, err := runner.NewTarget(d.configOf(&r.calls, earlier))
	if err != nil {
		return nil, nil, err
	}
	alone, err := target.NewRunner(fsm.Config{Engine: d.engine})
	if err != nil {
		return nil, nil, err
	}

	subject := d.canister + "." + d.property + " "
	alone.Wanted = func(f *runner.Counterexample) bool { return strings.HasPrefix(f.Error(), subject) }
	alone.Ended = func() bool { return ctx.Err() != nil || alone.Work > maxRoundsWork }

	// Waits give each call its time. A final rest, at the time of the failure, checks the at_rest_* properties too.
	err = alone.Begin()
	for _, s := range append(slices.Clip(r.calls.list), timedStep{sequence.Step{Action: sequence.Rest}, r.failedAt}) {
		if wait := s.time - earlier - alone.Explorer.Time(); err == nil && wait > 0 {
			err = alone.Apply(sequence.Step{Action: sequence.Wait, Number: wait})
		}
		if err == nil {
			err = alone.Apply(s.Step)
		}
		if err == runner.ErrSkipped { // a call of a method that the program lacks
			err = nil
		}
	}

	// Map order and random numbers differ without Raft, so the text may name other keys.
	masked := func(text string) string { return string(alone.Stats.Masked(text)) }
	f, failed := errors.AsType[*runner.Counterexample](err)
	switch {
	case failed && masked(strings.TrimPrefix(f.Error(), subject)) == masked(r.reason):
		return alone, f, nil
	case failed || err == nil:
		err = errOtherEnd
	case err == runner.ErrCutShort:
		err = errors.New("they take too long")
	}
	return nil, nil, errors.Join(err, alone.Close())
}

// configOf describes the failing canister alone. A Go program calls no other.
func (d *diagnoser) configOf(c *calls, earlier int64) runner.Config {
	k := runner.Canister{Module: c.module, ID: 1, UpgradeArg: c.upgradeArg}
	config := runner.Config{Cache: d.Cache, Private: d.Private}

	if m := c.installation; m != nil {
		k.Arg, k.Limits = m.Arg, strings.Join(c.limits, " ")
		if m.Extra != nil {
			k.Variables = m.Extra.Variables
		}
		config.Start = c.installedAt - earlier
	} else {
		k.Restored = true
		config.Restore = func(m *fsm.Machine) error { return restore(m, c.checkpoint) }
	}
	config.Canisters = []runner.Canister{k}
	return config
}
