package propertymonitor

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
)

// pausePerFuel is the delay before an invariant's next sample, per unit of fuel that it used. It keeps costly
// invariants to a few percent of a core.
const pausePerFuel = 50 * time.Nanosecond

// Querier runs a query. The result's Round is that of the state which it read.
type Querier func(context.Context, fsm.Query) (fsm.Result, error)

// Monitor queries the canisters' properties during one run, and records the results in its history.
type Monitor struct {
	record     func(history.Event)
	properties []*tracked

	mu sync.Mutex // guards the mutable fields of properties
}

// tracked is a property and its results so far.
type tracked struct {
	slot   uint32
	query  fsm.Query
	atRest bool

	held      uint64    // number of times that the property was found true
	failed    bool      // found false, and recorded as a violation
	exhausted bool      // ran out of fuel, so it is not sampled again
	next      time.Time // earliest time of the next sample
	// since is the first round in which the canister has the version with this property.
	since fsm.RoundNumber
}

func (p *tracked) name() string { return p.query.Canister + "." + p.query.Method }

// New returns a monitor for the properties of modules, or nil if they have none. The monitor passes its history events
// to the function record.
func New(modules []workload.Module, record func(history.Event)) *Monitor {
	m := &Monitor{record: record}
	if m.add(modules); len(m.properties) == 0 {
		return nil
	}
	return m
}

func (m *Monitor) add(modules []workload.Module) {
	for _, module := range modules {
		set := module.Properties
		for i, method := range slices.Concat(set.Invariants, set.AtRest) {
			q := fsm.Query{Canister: module.Name, Method: method, Arg: []byte(appproperty.Arg), Caller: module.Caller}
			p := &tracked{slot: uint32(len(m.properties)), query: q, atRest: i >= len(set.Invariants)}
			if u := module.Upgrade; u != nil && u.From != nil {
				p.since = math.MaxUint64
			}
			m.properties = append(m.properties, p)
			m.unknown(p, "was not judged before the run ended")
		}
	}
}

// Upgraded reports the round in which a canister has left its older version. Its properties count from then on.
func (m *Monitor) Upgraded(canister string, round fsm.RoundNumber) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.properties {
		if p.query.Canister == canister {
			p.since = round
		}
	}
}

// Sample queries the invariants that are due. It stops at the first error.
func (m *Monitor) Sample(ctx context.Context, query Querier) {
	if m == nil {
		return
	}
	for _, p := range m.open(false) {
		m.mu.Lock()
		due := !p.exhausted && p.since != math.MaxUint64 && !time.Now().Before(p.next)
		m.mu.Unlock()
		if !due {
			continue
		}
		r, err := query(ctx, p.query)
		if err != nil {
			return
		}
		m.note(p, r)
	}
}

// Observe counts the result of a query that a workload client sent, if that query happens to be an invariant.
func (m *Monitor) Observe(q fsm.Query, r fsm.Result) {
	if m == nil {
		return
	}
	for _, p := range m.properties {
		own := p.query
		if !p.atRest && own.Method == q.Method && own.Canister == q.Canister && string(q.Arg) == appproperty.Arg &&
			string(own.Caller) == string(q.Caller) {
			m.note(p, r)
		}
	}
}

// open returns the properties that have not failed: the at_rest_* properties if atRest is set, and otherwise the
// invariants.
func (m *Monitor) open(atRest bool) []*tracked {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.properties), func(p *tracked) bool {
		return p.failed || p.atRest != atRest
	})
}

// note evaluates r, the result of querying property p, and returns the verdict and its reason. It updates p's counts
// and the time of its next sample, and records p's first failure in the history.
func (m *Monitor) note(p *tracked, r fsm.Result) (appproperty.Verdict, string) {
	verdict, reason := appproperty.Judge(r)
	m.mu.Lock()
	if r.Round < p.since {
		m.mu.Unlock()
		return appproperty.Unknown, "was not judged"
	}
	first := verdict == appproperty.Fails && !p.failed
	p.failed = p.failed || first
	p.exhausted = p.exhausted || r.Status == fsm.StatusOutOfFuel
	p.next = time.Now().Add(time.Duration(r.Fuel) * pausePerFuel)
	if verdict == appproperty.Holds {
		p.held++
	}
	m.mu.Unlock()
	if first {
		m.record(history.Event{Kind: history.Judged, Outcome: history.Refused, Slot: p.slot, Round: uint64(r.Round),
			Text: fmt.Sprintf("%s %s", p.name(), reason)})
	}
	return verdict, reason
}

// holds records the final result that p passed: it was true in every query that returned an answer.
func (m *Monitor) holds(p *tracked) {
	m.record(history.Event{Kind: history.Judged, Outcome: history.OK, Slot: p.slot, Count: p.held, Text: p.name()})
}

// unknown records why a property is undecided.
func (m *Monitor) unknown(p *tracked, reason string) {
	m.record(history.Event{Kind: history.Judged, Outcome: history.Unknown, Slot: p.slot, Text: p.name() + " " + reason})
}
