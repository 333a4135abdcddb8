package sim

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Canister code takes no virtual time, so the clients of a simulated run call an endless loop as often as any other
// method, at seconds of real time a call. Such a run ends undecided, and names the method.

// maxWastedFuel bounds the fuel of all heavy executions that ran out of fuel: about half a minute of CPU time.
const maxWastedFuel = 40_000_000_000

const (
	// heavyPrefix begins a line in which a child names a heavy method, in case it is ended for taking too long.
	heavyPrefix = "sim: heavy method "
	heavyAdvice = "Give the canister less fuel, such as --limits Fuel=20000000, or use --real"
)

// heavyMethods tracks the executions that use a lot of fuel, on all replicas.
type heavyMethods struct {
	// giveUp aborts the run.
	giveUp func(why string)

	mu     sync.Mutex
	named  map[string]bool
	wasted uint64
}

// add is fsm.Config.OnHeavy.
func (h *heavyMethods) add(e fsm.HeavyExecution) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.named[e.Method] {
		h.named[e.Method] = true
		fmt.Fprintf(os.Stderr, "%s%q\n", heavyPrefix, e.Method)
	}
	if !e.OutOfFuel || h.wasted >= maxWastedFuel {
		return
	}
	if h.wasted += e.Fuel; h.wasted >= maxWastedFuel {
		go h.giveUp(fmt.Sprintf("%q keeps using up its %d units of fuel, which takes too long to simulate. %s",
			e.Method, e.Fuel, heavyAdvice))
	}
}

// heavyIn returns the quoted methods that a child's output names.
func heavyIn(output string) (methods []string) {
	for line := range strings.Lines(output) {
		if method, ok := strings.CutPrefix(line, heavyPrefix); ok {
			methods = append(methods, strings.TrimSpace(method))
		}
	}
	return methods
}
