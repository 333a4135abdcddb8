package diagnose

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/story/record"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// The limits on the work of a log's rounds, and of the invariant's checks between them, in the unit of package runner:
// about a nanosecond.
const (
	maxRoundsWork = 30_000_000_000
	maxChecksWork = 5_000_000_000
	// roundWork is the work of a round, in addition to its fuel.
	roundWork = 500_000
)

const (
	// shownRounds is the number of rounds in a story, counting only those in which the program ran.
	shownRounds = 5
	// maxRoundLog limits the texts that are kept of what the program prints in one round.
	maxRoundLog = 1000
)

var errTooLong = errors.New("the log is too long to replay")

// replayed is the result of the exact replay of a log.
type replayed struct {
	// story has the last rounds up to the first one after which the property is false. It is nil until then.
	story *story.Story
	// failedAt is the time of that round, in Unix nanoseconds.
	failedAt int64
	// reason says why the property is false, as appproperty.Judge returns it.
	reason string
	// calls has the canister's calls up to that round, for the replay without Raft.
	calls calls
	// notes are for any story of this log.
	notes []string
}

// moment is the canister's state after a round, with what it did in that round.
type moment struct {
	view     *fsm.StateView
	canister statesource.Canister
	events   []record.Event
}

// player applies the rounds of a log, and watches one canister.
type player struct {
	*diagnoser
	replayed
	machine *fsm.Machine

	// id is the canister's ID, once it exists.
	id fsm.CanisterID
	// printed is the canister's output in the current round or query.
	printed []string
	// recent has the moments before and after each of the newest rounds in which the canister ran.
	recent []moment
	// began is the time of the first state that has the canister.
	began int64
	// work is spent on rounds, and checksWork on queries of the property.
	work, checksWork uint64
}

// replayRounds applies a log up to the verdict's round. It fails unless the property is false there.
func (d *diagnoser) replayRounds(ctx context.Context, l log) (_ *replayed, err error) {
	p := &player{diagnoser: d}
	p.calls.checkpoint, p.calls.round = l.checkpoint, l.round
	p.machine, err = fsm.New(fsm.Config{Engine: d.engine, Workers: 1, StatesKept: -1, CanisterLog: p.print})
	if err != nil {
		return nil, err
	}
	defer func() {
		p.forget(len(p.recent))
		err = errors.Join(err, p.machine.Close())
	}()

	if err := restore(p.machine, l.checkpoint); err != nil {
		return nil, err
	}
	if err := p.watch(ctx, nil, nil); err != nil {
		return nil, err
	}
	for entry, err := range l.entries {
		if p.machine.Latest().Round >= d.round {
			break
		}
		if err == nil {
			err = p.apply(ctx, entry)
		}
		if err != nil {
			return nil, err
		}
	}

	if verdict, _ := appproperty.Judge(p.ask()); p.story == nil || verdict != appproperty.Fails ||
		p.machine.Latest().Round != d.round {
		return nil, fmt.Errorf("a replay of the log does not fail after round %d", d.round)
	}
	if err := p.keepState(); err != nil {
		p.notes = append(p.notes, fmt.Sprintf("The report does not keep the state: %v.", err))
	}
	return &p.replayed, nil
}

// print is the machine's log. The machine has one worker, so it is not called concurrently.
func (p *player) print(id fsm.CanisterID, text string) {
	if id == p.id && len(p.printed) < maxRoundLog {
		p.printed = append(p.printed, text)
	}
}

func (p *player) apply(ctx context.Context, entry *raft.Log) error {
	if entry.Type != raft.LogCommand {
		return ctx.Err()
	}
	round, err := fsm.DecodeRound(entry.Data)
	if err != nil {
		return err
	}

	p.printed = nil
	result, err := p.machine.ApplyRound(entry.Index, round)
	if err != nil {
		return err
	}
	if p.work += roundWork + result.Fuel; p.work > maxRoundsWork {
		return errTooLong
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return p.watch(ctx, round, result)
}

// watch looks at the canister after a round, until the property has failed. round and result are nil for the state in
// which the log begins.
func (p *player) watch(ctx context.Context, round *fsm.Round, result *fsm.RoundResult) error {
	status := p.machine.Status()
	i := slices.IndexFunc(status.Canisters, func(c fsm.CanisterStatus) bool { return c.Name == p.canister })
	if i < 0 || p.story != nil || status.Round < min(p.Since, p.round) {
		return nil
	}
	p.id = status.Canisters[i].ID

	view, err := p.machine.View(ctx, fsm.NewestRound)
	if err != nil {
		return err
	}
	all := statesource.FromView(view)
	now := moment{view: view,
		canister: all[slices.IndexFunc(all, func(c statesource.Canister) bool { return c.Name == p.canister })]}
	if now.canister.CodeBytes == 0 { // it has no module yet
		return view.Release()
	}

	// Keep the state only if it is the first, or if the canister has run or changed. The story needs one state more
	// than it shows rounds, to compare the first of them with.
	isFirst := len(p.recent) == 0
	isEarlier := status.Round <= p.Since
	if round != nil && !isEarlier {
		now.events = p.eventsOf(round, result)
	}
	if isFirst || len(now.events) > 0 || now.canister.Version != p.recent[len(p.recent)-1].canister.Version {
		p.recent = append(p.recent, now)
		p.forget(len(p.recent) - 1 - shownRounds)
	} else if err := view.Release(); err != nil {
		return err
	}

	if isFirst {
		p.began = status.Time
		if err := p.begin(&now.canister, round != nil && p.calls.installation == nil); err != nil {
			return err
		}
	}
	p.check(status)
	return nil
}

// begin notes the canister's first module. If saves is set, it writes the current state as the checkpoint in which the
// replay without Raft begins.
func (p *player) begin(c *statesource.Canister, saves bool) error {
	wasm, err := c.Module()
	if err != nil {
		return err
	}
	if p.calls.module, err = workload.ParseModule(p.canister, wasm); err != nil {
		return err
	}
	if !p.calls.module.IsGoPackage() {
		return errNotGo
	}
	if !saves {
		return nil
	}

	dir, err := os.MkdirTemp(p.scratch, "")
	if err != nil {
		return err
	}
	status := p.machine.Status()
	p.calls.round, p.calls.list = status.Round, nil
	p.calls.checkpoint, err = replay.WriteCheckpoint(p.machine, dir, status.Index)
	return err
}

// forget releases the n oldest moments.
func (p *player) forget(n int) {
	for ; n > 0; n-- {
		_ = p.recent[0].view.Release() // closing the machine reports a failure
		p.recent = p.recent[1:]
	}
}

// eventsOf returns the messages that the canister ran in a round, and adds them to p.calls.
func (p *player) eventsOf(round *fsm.Round, result *fsm.RoundResult) (events []record.Event) {
	type sent struct {
		session  fsm.SessionID
		sequence uint64
	}
	seen := map[sent]bool{}

	for i := range round.Messages {
		m, r := &round.Messages[i], &result.Results[i]
		// A retry gets the result of an earlier round, or of an earlier message in this one, and does not run.
		isRetry := r.Round != result.Round || m.Session != 0 && seen[sent{m.Session, m.Sequence}]
		didNotRun := r.Status == fsm.StatusRefused || r.Status == fsm.StatusStale || r.Status == fsm.StatusSessionExpired
		if m.Canister != p.canister || isRetry || didNotRun {
			continue
		}
		seen[sent{m.Session, m.Sequence}] = true
		p.calls.add(m, r, result.Time)

		e := record.Event{Number: int(result.Round), Time: result.Time, Canister: m.Canister, Result: *r}
		if m.Kind == fsm.KindUpdate {
			e.Method, e.Arg = m.Method, m.Arg
		} else {
			e.Text = m.Kind.String() + " of " + m.Canister
		}
		events = append(events, e)
	}

	if len(events) > 0 {
		events[len(events)-1].Log = p.printed
	}
	return events
}

// ask queries the property. A failure of the host has no verdict, and also fails the next round.
func (p *player) ask() fsm.Result {
	p.printed = nil
	r, _ := p.machine.Query(fsm.Query{Canister: p.canister, Method: p.property, Arg: []byte(appproperty.Arg)})
	p.checksWork += runner.StepWork + r.Fuel
	return r.Result
}

// check makes the story if the property is false. A run only samples invariants, so one may have failed before the
// verdict's round.
func (p *player) check(status fsm.MachineStatus) {
	looksEarlier := strings.HasPrefix(p.property, appproperty.InvariantPrefix) && p.checksWork < maxChecksWork
	if status.Round != p.round && !looksEarlier {
		return
	}

	result := p.ask()
	verdict, reason := appproperty.Judge(result)
	if verdict != appproperty.Fails {
		return
	}
	p.reason, p.failedAt = reason, status.Time

	stateOf := func(m moment) *record.State { return &record.State{Canisters: []statesource.Canister{m.canister}} }
	recorder := record.New(stateOf(p.recent[0]), record.Options{Start: p.began, Private: p.Private})
	for _, m := range p.recent[1:] {
		if len(m.events) == 0 {
			head := m.view.Head()
			m.events = []record.Event{{Number: int(head.Round), Time: head.Time, Text: "another canister calls it"}}
		}

		// There is no state between the calls of one round.
		last := len(m.events) - 1
		for _, e := range m.events[:last] {
			recorder.Add(e, nil)
		}
		recorder.Add(m.events[last], stateOf(m))
	}
	recorder.Add(record.Event{Time: status.Time, Canister: p.canister, Method: p.property,
		Arg: []byte(appproperty.Arg), Result: result, Log: p.printed}, nil)

	p.story = recorder.Story()
	p.story.Summary = fmt.Sprintf("The rounds up to %d, each with its changes after its last call:", status.Round)
	if len(p.recent) == 1 {
		p.story.Summary = fmt.Sprintf("It is already false after round %d, where the replay begins:", status.Round)
	}
}
