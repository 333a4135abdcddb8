package fsmtest

import (
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

// callers returns the source locations of up to four of the state machine's own frames in a panic's stack trace.
func callers(stack []byte) string {
	var out []string
	_, after, _ := strings.Cut(string(stack), "panic(")
	own := false // whether the function on the previous line belongs to the state machine
	for _, line := range strings.SplitAfter(after, "\n")[1:] {
		if strings.Contains(line, "fsmtest.(*replica)") {
			break
		}
		if place, ok := strings.CutPrefix(line, "\t"); !ok {
			own = !strings.HasPrefix(line, "runtime.") && !strings.HasPrefix(line, "internal/") && !strings.HasPrefix(line, "panic(") && !strings.Contains(line, "/fsmtest.")
		} else if own && len(out) < 4 {
			place, _, _ = strings.Cut(place, " +0x")
			out = append(out, strings.TrimSpace(place))
		}
	}
	return strings.Join(out, ", ")
}

// captureState takes an image of the machine's memory, or of the value that Options.State returns.
func (r *replica) captureState() *image.Image {
	if r.outcome.failure != nil {
		return nil
	}

	var state any = r.fsm
	if r.runner.State != nil {
		state = r.runner.State(r.fsm)
	}
	m, _ := r.runner.rule.Read(state)
	return m
}

// failureOfPanic describes the panic p of a method, at the entry at. The function that recovers p must call it.
func failureOfPanic(method string, at int, p any) *failure {
	if _, large := p.(image.TooLarge); large {
		panic(p)
	}
	return &failure{method: method, entry: at, text: fmt.Sprintf("panic: %v", p), stack: callers(debug.Stack())}
}

// applyTimeout returns how long a write of a snapshot waits for a command to be applied.
func (*runner) applyTimeout() time.Duration { return 20 * time.Millisecond }

// same reports whether two failures are equal, ignoring the entry at which they occurred.
func (t *failure) same(other *failure) bool {
	return t.method == other.method && t.text == other.text && t.stack == other.stack
}

// noteBlockedApply is called if an open snapshot has blocked Apply, which raft allows.
func (*runner) noteBlockedApply() {}

// refusesSnapshot reports whether the machine's Snapshot method returns an error. A panic does not count as a refusal;
// the checks report it later.
func refusesSnapshot(machine raft.FSM) bool {
	defer func() { _ = recover() }()
	taken, err := machine.Snapshot()
	if err == nil {
		taken.Release()
	}
	return err != nil
}
