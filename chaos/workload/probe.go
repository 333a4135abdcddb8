package workload

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// madeUp generates a valid Candid argument of the given types, or an empty tuple if that fails.
func madeUp(types []*candid.Type, r *rand.Rand) []byte {
	arg, err := candid.Encode(candid.Example(types, r), append([]*candid.Type{}, types...))
	if err != nil {
		arg, _ = candid.Encode("()", nil)
	}
	return arg
}

// maxRefused is the number of refused arguments after which a call is sent in JSON.
const maxRefused = 8

// generatedArg generates an argument for a method of the module's interface. It gives the method of a Go package no
// value that its type's unmarshaler refuses.
func (m *Module) generatedArg(method string, r *rand.Rand) []byte {
	inJSON := m.jsonMethods[method]
	var arg []byte
	verdict := argRefused
	for tries := 0; tries < maxRefused && verdict == argRefused; tries++ {
		arg = inJSON.Repair(m.candidArg(method, r))
		verdict = m.checkArg(method, arg)
	}
	if verdict == argAccepted {
		return arg
	}

	// In JSON the unmarshalers run, so at worst the call is refused. That is only the last resort, since their input
	// must be guessed.
	w := clientjson.NewSmallWriter(r.Uint64())
	if r.IntN(2) == 0 {
		return w.Translate(inJSON, arg).JSON
	}
	return w.Vary(inJSON, arg).JSON
}

// checkArg asks the module about a Candid argument, if that bypasses an unmarshaler.
func (m *Module) checkArg(method string, arg []byte) argVerdict {
	if len(m.jsonMethods[method].Unchecked(arg)) == 0 {
		return argAccepted
	}
	if m.Installed && len(m.Interface.Init) > 0 { // m.Arg is not the argument that its constructor got
		return argUnknown
	}

	names := metadata.OwnMethods(m.Updates, m.Queries)
	return m.checker.Check(argCheckSetup{Arg: m.Arg, Variables: m.Variables}, slices.Index(names, method), arg)
}

// candidArg is like generatedArg, but may return a refused value, or one that JSON lacks.
func (m *Module) candidArg(method string, r *rand.Rand) []byte {
	// Many a raft.FSM panics on an invalid entry by design.
	if arg := generatedCommand(m.commands[method], m.raftFSM, r); arg != nil {
		return arg
	}

	types := m.Interface.Methods[method].Args
	if m.needsHints(types, 0) {
		return m.hintedArg(types, r)
	}
	arg := madeUp(types, r)
	if m.goPackage {
		return useHotValues(arg, r)
	}
	return arg
}

// probe generates calls to modules that have no workload: each is a random method with a small random argument. Three
// in four are updates if there are both updates and queries. For a module with an interface, it calls the declared
// methods with arguments of the declared types.
type probe struct {
	updates, queries []probed
	random           *rand.Rand
	seed             uint64
}

// probed is a method to call.
type probed struct {
	message Message
	module  *Module // nil unless its interface declares the method
}

// ErrNothingToCall reports that the modules export no method.
var ErrNothingToCall = errors.New("no method to call")

// Probe returns a client's messages, generated from the modules' exports. They depend only on the modules, the seed and
// the client. It returns ErrNothingToCall if the modules export no method.
func Probe(modules []Module, seed uint64, client int) (Messages, error) {
	p := &probe{random: rand.New(rand.NewPCG(seed, uint64(client))), seed: seed}
	for _, m := range modules {
		p.updates = append(p.updates, m.probed(m.Updates, false)...)
		p.queries = append(p.queries, m.probed(m.Queries, true)...)
	}
	if len(p.updates)+len(p.queries) == 0 {
		return nil, fmt.Errorf("%w: the module exports no function named canister_update … or canister_query …", ErrNothingToCall)
	}
	return p, nil
}

// probed returns a call for each of the given methods. If the module's Candid interface declares any of the module's
// methods, the methods that it does not declare are left out.
func (m *Module) probed(methods []string, query bool) (out []probed) {
	known := func(method string) bool { return m.Interface != nil && m.Interface.Methods[method] != nil }
	some := slices.ContainsFunc(m.Updates, known) || slices.ContainsFunc(m.Queries, known)
	for _, method := range methods {
		if slices.Contains(m.SnapshotPair, method) || slices.Contains(m.NeedGoValues, method) {
			continue
		}
		call := probed{message: Message{Canister: m.Name, Method: method, Query: query, Caller: m.Caller}}
		if known(method) {
			call.module = m
		} else if some {
			continue
		}
		out = append(out, call)
	}
	return out
}

// GeneratedUpdates returns the updates that Probe calls.
func (m *Module) GeneratedUpdates() (methods []string) {
	for _, call := range m.probed(m.Updates, false) {
		methods = append(methods, call.message.Method)
	}
	return methods
}

// Next returns the next message.
func (p *probe) Next() Message {
	from := p.updates
	if len(p.updates) == 0 || len(p.queries) > 0 && p.random.IntN(4) == 0 {
		from = p.queries
	}
	call := from[p.random.IntN(len(from))]
	m := call.message
	if call.module != nil {
		m.Arg = p.typedArgument(call.module, m.Method)
	} else {
		m.Arg = p.argument()
	}
	return m
}

// checkedArgs is the number of a method's arguments, for all clients of a seed, about which the module is asked.
const checkedArgs = 1024

// typedArgument is like Module.generatedArg. The arguments that need a verdict recur, so that the checker soon
// remembers them all, and does not limit a run's throughput.
func (p *probe) typedArgument(m *Module, method string) []byte {
	inJSON := m.jsonMethods[method]
	arg := inJSON.Repair(m.candidArg(method, p.random))
	if len(inJSON.Unchecked(arg)) == 0 {
		return arg
	}
	return m.generatedArg(method, rand.New(rand.NewPCG(p.seed, p.random.Uint64N(checkedArgs))))
}

// argument returns up to 32 bytes: nothing, a number, a key=value pair or random bytes.
func (p *probe) argument() []byte {
	number := func() string { return strconv.FormatUint(p.random.Uint64()>>p.random.IntN(64), 10) }
	switch p.random.IntN(4) {
	case 0:
		return nil
	case 1:
		return []byte(number())
	case 2:
		return []byte("key" + strconv.Itoa(p.random.IntN(100)) + "=" + number())
	}
	b := make([]byte, 1+p.random.IntN(32))
	for i := range b {
		b[i] = byte(p.random.Uint32())
	}
	return b
}
