package pastcalls

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Lister lists calls.
type Lister struct {
	// Method selects the calls of METHOD or PROGRAM.METHOD, in any letter case. A kind such as "upgrade" counts as a
	// method. "" selects all.
	Method string
	// Each receives the selected calls in log order.
	Each func(*Call) error
	// Listed counts those calls, and Others has the methods of some that were not selected.
	Listed uint64
	Others []string

	programs programs
	pending  map[fsm.Ref]pendingCall
}

// maxOthers bounds Lister.Others, since a client may call any name.
const maxOthers = 30

// pendingCall is a listed call that waits for its result.
type pendingCall struct {
	message fsm.Message
	round   uint64
}

// List replays a range of rounds, and lists its calls.
func (l *Lister) List(ctx context.Context, runner *timeline.Runner, r timeline.Range) (err error) {
	if r.After == r.To {
		return nil
	}
	p, err := runner.OpenAt(ctx, r.Timeline, r.After)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()

	l.programs = programs{}
	l.pending = map[fsm.Ref]pendingCall{}
	if err := l.programs.refresh(p.Machine); err != nil {
		return err
	}
	return p.Advance(ctx, r.To, func(round *fsm.Round, result *fsm.RoundResult) error {
		if err := l.listRound(p.Machine, round, result); err != nil {
			return err
		}
		if err := l.listCompleted(round, result); err != nil {
			return err
		}
		return l.programs.refresh(p.Machine) // a canister may have upgraded another
	})
}

func (l *Lister) listRound(machine *fsm.Machine, round *fsm.Round, result *fsm.RoundResult) error {
	newest := map[fsm.SessionID]uint64{}
	requests := map[fsm.RequestID]bool{}
	for i := range round.Messages {
		m, r := &round.Messages[i], &result.Results[i]
		isRetry := r.Round < result.Round || m.Session != 0 && newest[m.Session] == m.Sequence
		newest[m.Session] = max(newest[m.Session], m.Sequence)
		if m.Extra != nil && m.Extra.Request != nil {
			isRetry = isRetry || requests[m.Extra.Request.ID]
			requests[m.Extra.Request.ID] = true
		}

		// The calls before an upgrade in the same round have the old module's types.
		if len(m.Module) > 0 {
			if err := l.programs.refresh(machine); err != nil {
				return err
			}
		}
		if !isCall(m) || !l.selects(m) {
			continue
		}

		p := l.programs.named(m.Canister)
		c := p.newCall(uint64(result.Round), round, m)
		p.addResult(c, m, r)
		c.IsRetry = isRetry
		if r.Status == fsm.StatusPending && !isRetry {
			l.pending[r.Ref] = pendingCall{message: *m, round: c.Round}
		}
		l.Listed++
		if err := l.Each(c); err != nil {
			return err
		}
	}
	return nil
}

// listCompleted lists pending calls again, in the round that answers them.
func (l *Lister) listCompleted(round *fsm.Round, result *fsm.RoundResult) error {
	for _, done := range result.Completed {
		waiting, wasListed := l.pending[done.Ref]
		if !wasListed {
			continue
		}
		delete(l.pending, done.Ref)

		p := l.programs.named(waiting.message.Canister)
		c := p.newCall(uint64(result.Round), round, &waiting.message)
		p.addResult(c, &waiting.message, &done.Result)
		c.Began = waiting.round
		if err := l.Each(c); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lister) selects(m *fsm.Message) bool {
	name := m.Kind.String()
	if m.Kind == fsm.KindUpdate {
		name = l.programs.named(m.Canister).MethodName(m.Method)
	}
	matches := func(spelling string) bool {
		return strings.EqualFold(l.Method, spelling) || strings.EqualFold(l.Method, m.Canister+"."+spelling)
	}
	if l.Method == "" || matches(name) || matches(m.Method) {
		return true
	}

	if len(l.Others) < maxOthers && !slices.Contains(l.Others, name) {
		l.Others = append(l.Others, name)
	}
	return false
}

// Next returns the first call after the round of a checkpoint, without its result, or nil if t has none.
func Next(t *timeline.Timeline, checkpoint string) (next *Call, err error) {
	state, err := snapshot.OpenDirLazily(checkpoint)
	if err != nil {
		return nil, err
	}
	defer state.Close() // it was only read
	canisters, err := statesource.FromCheckpoint(state)
	if err != nil {
		return nil, err
	}
	installed := programs{}
	if err := installed.load(canisters); err != nil {
		return nil, err
	}

	err = t.Rounds(state.Round+1, func(number uint64, round *fsm.Round) bool {
		for i := range round.Messages {
			if m := &round.Messages[i]; isCall(m) {
				next = installed.named(m.Canister).newCall(number, round, m)
				return false
			}
		}
		return true
	})
	return next, err
}
