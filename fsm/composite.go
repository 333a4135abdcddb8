package fsm

import (
	"errors"
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// A call of a composite query is refused if its callee is on the call stack maxNested times already. From Rules5 on,
// the call must also be nested deeper than maxDepth, the Internet Computer's limit. Each level occupies a query
// instance of its canister.
const (
	maxNested = 2
	maxDepth  = 6
)

// errTooDeep ends all levels of a composite query, as on the Internet Computer: no callback sees a reject.
var errTooDeep = errors.New("the calls of a composite query are nested too deeply")

// compositeQuery runs a composite query and the queries that it calls, all on the same published state.
type compositeQuery struct {
	machine *Machine
	state   *published
	atWork  map[CanisterID]int
	depth   int // the sum of atWork
	// entropy is that of the outermost query, and calls counts the calls of canisters so far.
	entropy Entropy
	calls   uint64
}

// runQuery runs a query of a canister, composite or not.
func (m *Machine) runQuery(p *published, c *canisterRecord, q Query) (canister.Outcome, error) {
	env := m.queryEnv(&p.state, c, &q)
	if q.FromPage {
		env.Controllers = withoutAnonymous(env.Controllers)
	}
	return m.queryIn(p, c, env, canister.Message{Method: q.Method, Arg: q.Arg})
}

// queryIn is like runQuery, but takes the execution's environment from the caller.
func (m *Machine) queryIn(p *published, c *canisterRecord, env canister.Env, message canister.Message) (
	canister.Outcome, error) {
	if !isComposite(c, message.Method) {
		return c.live.Query(env, c.State, message)
	}
	m.composite.Lock()
	defer m.composite.Unlock()
	return m.runComposite(p, c, env, message)
}

// runComposite runs a composite query method of canister c.
func (m *Machine) runComposite(p *published, c *canisterRecord, env canister.Env, message canister.Message) (
	canister.Outcome, error) {
	run := &compositeQuery{machine: m, state: p, atWork: map[CanisterID]int{}, entropy: env.Seed}
	outcome, err := run.on(c, env, message)
	if errors.Is(err, errTooDeep) {
		text := fmt.Sprintf("%v: the limit is %d", errTooDeep, maxDepth)
		return canister.Outcome{Status: canister.Rejected, RejectCode: codeError, Text: text}, nil
	}
	return outcome, err
}

// on runs a query method of canister c, including any calls that it makes to other canisters.
func (q *compositeQuery) on(c *canisterRecord, env canister.Env, message canister.Message) (canister.Outcome, error) {
	q.atWork[c.ID]++
	q.depth++
	defer func() { q.atWork[c.ID]--; q.depth-- }()
	return c.live.CompositeQuery(env, c.State, message, func(call canister.Call) (canister.Outcome, error) {
		outcome, err := q.ask(c, call)
		if err != nil {
			return outcome, err
		}
		return q.state.state.forCompositeCaller(outcome, &call), nil
	})
}

// ask performs one call that the canister caller makes during a composite query, and returns the callee's outcome.
func (q *compositeQuery) ask(caller *canisterRecord, call canister.Call) (canister.Outcome, error) {
	if len(call.Callee) == 0 {
		query := Query{Method: call.Method, Arg: call.Arg, Caller: canister.Principal(uint64(caller.ID))}
		r := q.machine.queryManagement(&q.state.state, query, caller.ID)
		if r.Status == StatusReplied {
			return canister.Outcome{Status: canister.Replied, Reply: r.Reply}, nil
		}
		return canister.Outcome{Status: canister.Rejected, RejectCode: r.RejectCode, Text: r.Text}, nil
	}
	id, _ := canister.CanisterOf(call.Callee)
	callee := q.state.state.canister(CanisterID(id))
	reject := func(code uint32, format string, args ...any) (canister.Outcome, error) {
		return canister.Outcome{Status: canister.Rejected, RejectCode: code, Text: frozen.Sprintf(format, args...)}, nil
	}
	switch {
	case callee == nil:
		return reject(codeDestination, "there is no canister %s", canister.PrincipalText(call.Callee))
	case callee.Life != Running:
		return reject(codeError, "canister %q is %s", callee.Name, callee.Life)
	case q.atWork[callee.ID] >= maxNested && q.state.state.Rules < compositeDepthRules:
		return reject(codeTransient, "canister %q is at work %d times in this query already", callee.Name, maxNested)
	case q.atWork[callee.ID] >= maxNested && q.depth > maxDepth:
		return canister.Outcome{}, errTooDeep
	}
	env := callee.env(&q.state.state, canister.Principal(uint64(caller.ID)))
	env.Log = q.machine.logOf(callee.ID)
	env.NoCertificate = true
	q.calls++
	env.Seed = q.entropy.forCall(q.calls)
	return q.on(callee, env, canister.Message{Method: call.Method, Arg: call.Arg})
}

func isComposite(c *canisterRecord, method string) bool {
	kind, _ := c.live.Module().Program.Method(method)
	return kind == program.CompositeQuery
}
