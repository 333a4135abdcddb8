package machine

import (
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// goroutine is one of the stacks that runtime.Stack writes.
type goroutine struct {
	// state is as in "goroutine 7 [chan send]:".
	state, stack string
}

var goroutineHeader = regexp.MustCompile(`^goroutine \d+ [^\[]*\[([^,\](]+)`)

func allGoroutines() (all []goroutine) {
	const firstRoom, maxRoom = 64 << 10, 16 << 20
	text := make([]byte, firstRoom)
	n := runtime.Stack(text, true)
	for n == len(text) && n < maxRoom {
		text = make([]byte, 4*n)
		n = runtime.Stack(text, true)
	}

	for stack := range strings.SplitSeq(string(text[:n]), "\n\n") {
		if header := goroutineHeader.FindStringSubmatch(stack); header != nil {
			all = append(all, goroutine{state: strings.TrimSpace(header[1]), stack: stack})
		}
	}
	return all
}

func (g goroutine) runs(functions ...string) bool {
	return slices.ContainsFunc(functions, func(name string) bool { return strings.Contains(g.stack, name+"(") })
}

func (g goroutine) waitsForLock() bool { return strings.HasSuffix(g.state, "Lock") }

// waitsForGoroutine reports whether no timer, file or connection can end the wait.
func (g goroutine) waitsForGoroutine() bool {
	return strings.HasPrefix(g.state, "sync.") || g.state == "chan send"
}

func (g goroutine) waitsForChannel() bool {
	return strings.HasPrefix(g.state, "chan ") || g.state == "select"
}

// diagnose describes how the open calls of the machine wait. It returns nil if one of them can go on, or waits for the
// judge.
func diagnose(all []goroutine, hasSnapshot bool) *protocol.Blocked {
	var calls, others []goroutine
	for _, g := range all {
		switch {
		case g.runs("machine.allGoroutines", "machine.Serve", "testing.(*M).Run", "os/signal.loop"):
		case g.runs("machine.(*server).serve"):
			calls = append(calls, g)
		case !g.runs("machine.(*instance).runTest", "testing.tRunner"): // these wait for the machine's end
			others = append(others, g)
		}
	}

	// Until Release, Apply and Restore may wait for the snapshot.
	isSnapshotCall := func(g goroutine) bool {
		return !g.runs("machine.(*server).apply", "machine.(*server).storeConfiguration", "machine.(*server).restore")
	}
	if len(calls) == 0 || hasSnapshot && !slices.ContainsFunc(calls, isSnapshotCall) {
		return nil
	}

	b := &protocol.Blocked{State: calls[0].state, IsCertain: true, IsDeadlock: len(others) == 0}
	for _, g := range calls {
		if g.runs("machine.(*sink).ask") || !g.waitsForGoroutine() && !g.waitsForChannel() {
			return nil
		}
		if g.waitsForChannel() {
			b.State = g.state
			b.OnChannel = true
		}

		// A single call may wait for the server with a sync.Cond, but two that overlap wait for each other.
		waitsForCall := len(calls) > 1 && strings.HasPrefix(g.state, "sync.")
		b.IsDeadlock = b.IsDeadlock && (g.waitsForLock() || waitsForCall)
	}
	for _, g := range slices.Concat(calls, others) {
		b.IsCertain = b.IsCertain && g.waitsForGoroutine()
	}
	return b
}
