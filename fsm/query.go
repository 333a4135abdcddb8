package fsm

import (
	"fmt"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Query is a call of a query method: it reads one state and changes nothing.
type Query struct {
	Canister string
	Method   string
	Arg      []byte
	Caller   []byte
	// FromPage reports that a web page sent the query. As with MessageExtra.FromPage, the canister then does not see
	// the anonymous principal as a controller.
	FromPage bool
	// Forecast is the time that the query sees, if it is later than the state's. No round has had that time, so the
	// answer must not reach a client.
	Forecast int64
	// Quiet drops what the query prints, and the reports of its trap and of its fuel.
	Quiet bool
	// Entropy seeds the query's random numbers. Without it, equal queries of one round get equal numbers.
	Entropy Entropy
	// MaxFuel lowers the limit of fuel, unless it is 0. An answer that has run out of it must not reach a client.
	MaxFuel uint64
}

// QueryResult is the outcome of a query with the state that it read.
type QueryResult struct {
	Result
	// Index is the Raft log index of the state that was read.
	Index uint64
	// Time is that state's time.
	Time int64
	Root pagetrie.Hash
	// WantsRecentTime is set if the canister is a built Go package, and the answer may depend on Time. A leader repeats
	// such a linearizable query after a new round if Time is old.
	WantsRecentTime bool
	// IsRandom is set if the query has used random numbers, so that another run may give another answer.
	IsRandom bool
}

// Query runs a query on the newest published state, concurrently with rounds and other queries. An error means that the
// replica can't answer: the machine has stopped, or a host failure affected this query.
func (m *Machine) Query(q Query) (QueryResult, error) {
	p, err := m.acquire()
	if err != nil {
		return QueryResult{}, err
	}
	result, err := m.query(p, q)
	m.stopIfUnreadable(err)
	if releaseErr := m.release(p); err == nil {
		err = releaseErr
	}
	return result, err
}

func (m *Machine) query(p *published, q Query) (result QueryResult, err error) {
	defer pagetrie.CatchUnreadable(&err)
	out := QueryResult{Time: p.state.Time, Root: p.root, Index: p.index}
	msg := Message{Kind: KindUpdate, Caller: q.Caller, Canister: q.Canister, Method: q.Method, Arg: q.Arg,
		Extra: &MessageExtra{FromPage: q.FromPage}}
	if err := msg.Validate(); err != nil {
		out.Result = Result{Status: StatusRefused, Text: err.Error(), Round: p.state.Round}
		return out, nil
	}
	if q.Canister == ManagementCanister {
		out.Result = m.queryManagement(&p.state, q, 0)
		out.Round = p.state.Round
		return out, nil
	}
	record := p.state.canisterNamed(q.Canister)
	if record == nil {
		out.Result = Result{Status: StatusRefused, Text: frozen.Sprintf("there is no canister %q", q.Canister), Round: p.state.Round}
		return out, nil
	}
	if record.empty() {
		out.Result = Result{Status: StatusRefused, Text: frozen.Sprintf("canister %q has no module", q.Canister), Round: p.state.Round}
		return out, nil
	}
	if record.Life != Running {
		out.Result = Result{Status: StatusRefused, Text: frozen.Sprintf("canister %q is %s", q.Canister, record.Life), Round: p.state.Round}
		return out, nil
	}
	outcome, err := m.runQuery(p, record, q)
	if err != nil {
		return QueryResult{}, fmt.Errorf("query %s of canister %s at round %d: %w", q.Method, q.Canister, p.state.Round, err)
	}
	if !q.Quiet {
		m.reportHeavy(site{canister: q.Canister, method: q.Method}, &outcome)
	}
	out.WantsRecentTime = record.wantsRecentTime(&outcome)
	out.IsRandom = outcome.IsRandom
	out.Result = resultOf(outcome, p.state.Round)
	return out, nil
}

// queryEnv returns the environment for a query of canister c in state s.
func (m *Machine) queryEnv(s *State, c *canisterRecord, q *Query) canister.Env {
	env := c.env(s, callerOf(q.Caller))
	env.Time = max(env.Time, q.Forecast)
	env.Seed = q.Entropy
	env.MaxFuel = q.MaxFuel
	if !q.Quiet {
		env.Log = m.logOf(c.ID)
	}
	return env
}

// wantsRecentTime returns QueryResult.WantsRecentTime for the outcome of a query of c.
//
// Go's runtime reads the same clocks as the program, so this errs towards true. It is always true for a module that does
// not declare its own reads: a wrong guess would keep an expired lease for ever.
func (c *canisterRecord) wantsRecentTime(o *canister.Outcome) bool {
	sections := c.live.Module().Program.Sections
	if _, isGo := sections[program.PublicSection+program.GoMetadata]; !isGo {
		return false
	}
	declared, found := sections[program.ClockReadsSection]
	if !found {
		return true
	}
	own, err := strconv.Atoi(string(declared))
	return err != nil || o.ClockReads != own
}

// Head describes the newest published state, and one of its canisters.
type Head struct {
	Attestation
	Index uint64
	Time  int64
	// Canister is the canister's hash, or zero if there is no such canister.
	Canister pagetrie.Hash
}

// Head returns the newest state's place in the log, and the hash of the named canister. It is zero after Close.
func (m *Machine) Head(name string) Head {
	m.mu.RLock()
	defer m.mu.RUnlock()
	p := m.current
	if p == nil {
		return Head{}
	}

	h := Head{Round: p.state.Round, Root: p.root, Index: p.index, Time: p.state.Time}
	if c := p.state.canisterNamed(name); c != nil {
		h.Canister = c.hash
	}
	return h
}

// Interface returns a canister's Candid interface, or "" if it has none. It reads the module's candid:service metadata,
// or else queries canister.InterfaceMethod. found is false if there is no such canister.
func (m *Machine) Interface(name string) (did string, found bool) {
	if name == ManagementCanister {
		return ManagementInterface, true
	}
	p, known := m.programOf(name)
	if !known {
		return "", false
	}
	if text, found := p.Metadata("candid:service"); found {
		return string(text), true
	}
	if kind, _ := p.Method(canister.InterfaceMethod); kind != 0 {
		r, err := m.Query(Query{Canister: name, Method: canister.InterfaceMethod, Arg: noValues})
		if err == nil && r.Status == StatusReplied {
			did = canister.InterfaceReply(r.Reply)
		}
	}
	return did, true
}

// programOf returns the prepared Wasm module of the named canister in the newest state. known is false if there is no
// such canister.
func (m *Machine) programOf(name string) (p *canister.Program, known bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.current == nil {
		return nil, false
	}
	c := m.current.state.canisterNamed(name)
	if c == nil {
		return nil, false
	}
	return c.live.Module().Program, true
}

// NoMethods is the warning for a valid module that exports no callable method.
const NoMethods = "no method can be called: the module exports no canister_update NAME and no canister_query NAME"

// CanisterStatus summarizes one canister, for MachineStatus and Config.OnModule.
type CanisterStatus struct {
	ID     CanisterID          `json:"id"`
	Name   string              `json:"name"`
	Module canister.ModuleHash `json:"module"`
	// MemoryBytes is the size of the linear memory; PagesUsed the number of its 4 KiB pages that are not all zero.
	MemoryBytes uint64 `json:"memory_bytes"`
	PagesUsed   int    `json:"pages_used"`
	Life        Life   `json:"life"`
	Version     uint64 `json:"version"`
	// Queued is the number of calls and responses in the canister's input queue. Outstanding is the number of its
	// outgoing calls that have no response yet.
	Queued      int `json:"queued"`
	Outstanding int `json:"outstanding"`
	// Methods is how many methods can be called, by clients and other canisters.
	Methods int `json:"methods"`
	// Timer is the round time at which the global timer is due, or 0. Heartbeat reports whether the module exports
	// canister_heartbeat.
	Timer     uint64 `json:"timer,omitempty"`
	Heartbeat bool   `json:"heartbeat,omitempty"`
	// Cycles is its balance, and Snapshots the number of its snapshots.
	Cycles    Cycles `json:"cycles,omitzero"`
	Snapshots int    `json:"snapshots,omitempty"`
}

// MachineStatus describes a replica's state machine.
type MachineStatus struct {
	Attestation
	Index     uint64
	Time      int64
	Sessions  uint64
	Canisters []CanisterStatus
	// RootsBegan is the round at which the machine began to record roots: that of the restored checkpoint, or 0.
	// Machine.Roots has none from before it.
	RootsBegan RoundNumber
	// Rules is the cluster's rule set, and Cluster its identity. Until a Charter is applied, they are Rules1 and zero.
	Rules   Rules
	Cluster ClusterIdentity
	// Restored reports whether the cluster was ever restored from a backup (see Charter.RestoreMessage).
	Restored bool
	Cycles   CycleTotals
	// Pages counts the pages of this replica's page store. The counts are not replicated.
	Pages memstore.StoreStats
	// Stopped is why the machine has stopped; nil while it runs.
	Stopped error
	// Running lists the canister code that is executing right now, in the round being applied, such as "kv.put" or
	// "kv:heartbeat".
	Running []string
}

// Status describes the newest published state, even after the machine has stopped. After Close, the fields that
// describe the state are zero.
func (m *Machine) Status() MachineStatus {
	m.mu.RLock()
	defer m.mu.RUnlock()
	status := MachineStatus{Index: m.index, RootsBegan: m.roots.began, Stopped: m.stopped, Running: m.activity.list()}
	if m.current == nil {
		return status
	}
	state := &m.current.state
	status.Attestation = Attestation{Round: state.Round, Root: m.current.root}
	status.Time, status.Sessions = state.Time, state.sessions.count
	status.Rules, status.Cluster, status.Restored = state.Rules, state.Cluster, state.NextSession > sessionGap
	status.Cycles, status.Pages = state.cycleTotals(), m.current.world.pages.Stats()
	for _, c := range state.canisters {
		status.Canisters = append(status.Canisters, c.summary())
	}
	return status
}

// Limits returns the replicated configuration of the newest published state.
func (m *Machine) Limits() Limits {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.current == nil {
		return DefaultLimits()
	}
	return m.current.state.Limits
}

// Rules returns the rule set of the newest published state.
func (m *Machine) Rules() Rules {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.current == nil {
		return Rules1
	}
	return m.current.state.Rules
}
