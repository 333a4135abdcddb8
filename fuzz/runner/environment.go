package runner

import (
	"maps"
	"slices"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// environment is a runner's state for what lies outside the configured canisters: callers that attach cycles, the
// servers that answer outcalls, and canisters that the application creates.
type environment struct {
	// Payments is indexed by cost center (see budget).
	Payments []Payments
	// answerWanted is the current step's choice among the answers to an outcall.
	answerWanted int
	// answerUsed is answerWanted modulo the number of answers.
	answerUsed int
	// createdReleases caches the results of createdRelease, by module and canister.
	createdReleases map[moduleName]*Release
	// createdMethods numbers the methods of created canisters, by module and method. The number selects a cost center.
	createdMethods map[moduleName]int
}

// Payments counts the calls of a method that had cycles attached, and the executions that accepted some of them.
type Payments struct{ Offered, Accepted int }

// moduleName is a module with the name of one of its canisters or methods.
type moduleName struct {
	module canister.ModuleHash
	name   string
}

// respond is the runner's fsm.Responder.
func (r *Runner) respond(replica string, h *fsm.HTTPRequest) (*fsm.HTTPResponse, error) {
	alternatives := r.Config.Outcalls(h)
	r.answerUsed = r.answerWanted % len(alternatives)
	return alternatives[r.answerUsed](replica, h)
}

const (
	// createdCenters is the number of cost centers (see budget) that the methods of created canisters share.
	createdCenters = 64
	// CalledCopies is how many created canisters with the same module users call.
	CalledCopies = 4
)

// createdModules holds what a Target knows about the modules of the canisters that the application creates.
type createdModules struct {
	// firstCenter is the first of the createdCenters cost centers.
	firstCenter int

	mu sync.Mutex
	// names holds the field names of all their interfaces, by ID. It is replaced, never modified.
	names map[uint32]string
}

// FirstCreatedCenter returns the first cost center of the methods of created canisters. All later ones are theirs too.
func (t *Target) FirstCreatedCenter() int { return t.created.firstCenter }

func (c *createdModules) fieldNames() map[uint32]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.names
}

func (c *createdModules) addNames(d *candid.Description) {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := map[uint32]string{}
	maps.Copy(names, c.names)
	maps.Copy(names, d.Names())
	c.names = names
}

// createdRelease returns the methods of a canister that the application has created. It has no properties.
func (r *Runner) createdRelease(c *fsm.ExploredCanister) *Release {
	p := c.Module.Program
	if known := r.createdReleases[moduleName{p.Hash, c.Name}]; known != nil {
		return known
	}
	if r.createdReleases == nil {
		r.createdReleases, r.createdMethods = map[moduleName]*Release{}, map[moduleName]int{}
	}

	m := &workload.Module{Hash: p.Hash, Updates: p.Updates, Queries: slices.Concat(p.Queries, p.CompositeQueries),
		Interface: canister.Interface(p)}
	if m.Interface != nil {
		r.created.addNames(m.Interface)
	}

	// The number of cost centers is fixed, so these methods take the shared ones in turn.
	created := r.releaseWithCenters(c.Name, m, func(export string) int {
		n, known := r.createdMethods[moduleName{p.Hash, export}]
		if !known {
			n = len(r.createdMethods)
			r.createdMethods[moduleName{p.Hash, export}] = n
		}
		return r.created.firstCenter + n%createdCenters
	})
	r.createdReleases[moduleName{p.Hash, c.Name}] = created
	return created
}

// groupOf returns the name under which the failures of a canister are compared. Created canisters with the same module
// have the same bugs, so they share its hash. Any other canister keeps its name.
func (r *Runner) groupOf(name string) string {
	if c := r.Named(name); c != nil && r.App(name) == nil {
		return string(c.Module.Program.Hash[:])
	}
	return name
}

// Callable yields the methods that users may call in the current state.
func (r *Runner) Callable(yield func(*Method) bool) {
	var copies map[*canister.Module]int
	for i := range r.Canisters {
		c := &r.Canisters[i]
		if r.App(c.Name) == nil {
			if copies == nil {
				copies = map[*canister.Module]int{}
			}
			if copies[c.Module]++; copies[c.Module] > CalledCopies {
				continue
			}
		}

		if release := r.ReleaseOf(c); release != nil && c.Life == fsm.Running {
			for _, m := range release.Methods {
				if !yield(m) {
					return
				}
			}
		}
	}
}
