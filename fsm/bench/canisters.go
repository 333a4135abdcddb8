package bench

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/cputime"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/testdata"
)

// perCanister is the target for the time that a checkpoint takes per changed canister.
const perCanister = 500 * time.Microsecond

// canisters measures checkpoints of many small canisters. Each canister changes before each checkpoint, and no two have equal memories.
func (b *run) canisters() (err error) {
	n := b.config.Canisters
	b.config.Progress(fmt.Sprintf("checkpoints of %d canisters", n))
	m, err := b.newMachine("canisters")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.close(), os.RemoveAll(m.dir)) }()
	if err := m.installMany(n); err != nil {
		return err
	}
	for step, which := range []string{"first checkpoint", "second checkpoint", "third checkpoint, which removes the first"} {
		err := m.applyEach(n, func(name string) fsm.Message { return message(name, "put", fmt.Sprintf("key=%s, step %d", name, step)) })
		if err := errors.Join(err, b.ctx.Err()); err != nil {
			return err
		}
		if err := b.timed(fmt.Sprintf("%d changed canisters: %s", n, which), time.Duration(n)*perCanister, m.checkpoint); err != nil {
			return err
		}
		merge := func() error { _, err := m.checkpoints.Merge(); return err }
		if step > 0 {
			if err := b.timed("the merge behind it", 0, merge); err != nil {
				return err
			}
		}
	}
	return nil
}

// installMany installs n key-value stores.
func (m *machine) installMany(n int) error {
	code, _, err := testdata.Canister("kv")
	if err != nil {
		return err
	}
	if err := m.apply(fsm.Message{Kind: fsm.KindLimits, Arg: fmt.Appendf(nil, "Canisters=%d", n)}); err != nil {
		return err
	}
	return m.applyEach(n, func(name string) fsm.Message { return fsm.Message{Kind: fsm.KindInstall, Canister: name, Module: code} })
}

// applyEach applies one message to each of the n canisters that installMany creates. It calls to(name) to build each
// canister's message.
func (m *machine) applyEach(n int, to func(name string) fsm.Message) error {
	const perRound = 250
	var messages []fsm.Message
	for i := range n {
		messages = append(messages, to(fmt.Sprintf("kv-%d", i)))
	}
	for round := range slices.Chunk(messages, perRound) {
		if err := m.apply(round...); err != nil {
			return err
		}
	}
	return nil
}

// timed runs f and records its duration in the results, under the description work. goal is the target duration, or 0
// for none.
func (b *run) timed(work string, goal time.Duration, f func() error) error {
	start, used := time.Now(), cputime.Process()
	if err := f(); err != nil {
		return fmt.Errorf("%s: %w", work, err)
	}
	took, used := time.Since(start), cputime.Process()-used
	out := display.Figure{Work: work, Measured: fmt.Sprintf("%.2f s; CPU time %.2f s", took.Seconds(), used.Seconds()),
		Values: map[string]float64{"ms": millis(took), "processor ms": millis(used)}}
	if goal > 0 {
		out.Goal, out.Met = fmt.Sprintf("%g s", goal.Seconds()), took <= goal
	}
	b.figure(out)
	return nil
}
