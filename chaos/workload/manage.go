package workload

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
)

// A manageSource generates calls of the management canister about one canister.
type manageSource struct {
	canister string
	methods  []string // one is chosen uniformly at random
	query    bool
	// created, if not 0, is a count n: each call then targets one of the first n canisters that the run creates. The
	// calls still use the module, chunks and snapshots of s.canister.
	created uint64
	// malformed is the probability that an argument is picked for corruption: its fields may then get wrongValues, and
	// it may be truncated.
	malformed float64

	// The other fields are set by bind.
	module      *Module
	principal   []byte
	relay       []byte   // the principal of the canister that makes the calls, or nil
	controllers [][]byte // for the settings
	installed   uint64   // the number of canisters at the start
}

// readManage reads a line such as {"generate":"manage","canister":"kv","method":"take_canister_snapshot","count":5}.
func (p *parser) readManage(f *jsonFields) part {
	s := &manageSource{canister: f.name("canister", ""), query: f.flag("query")}
	s.methods = f.names("method", "canister_status", "take_canister_snapshot", "load_canister_snapshot",
		"delete_canister_snapshot")
	for _, method := range s.methods {
		if manageArguments[method] == nil {
			f.fault("field \"method\" has %q; there are %s", clip(method),
				strings.Join(slices.Sorted(maps.Keys(manageArguments)), ", "))
		}
	}
	if s.canister == fsm.ManagementCanister {
		f.fault("field \"canister\" must name the canister that is managed")
	}
	s.created = f.number(numberField{name: "created", max: 1000})
	s.malformed = f.fraction(fractionField{name: "malformed", max: 1})
	count := f.number(numberField{name: "count", otherwise: 1000, min: 1, max: MaxRepeat})
	r := p.readRoute(f)
	f.unknown("a generator of the kind manage")
	p.canisters[s.canister], p.canisters[fsm.ManagementCanister] = true, true
	return part{length: count, source: s, route: r}
}

// ManagesCreated reports whether the workload sends management calls to canisters that are created during the run. Such
// a workload predicts their principals, so nothing else may create canisters during the run. w may be nil.
func (w *Workload) ManagesCreated() bool {
	return w.manages(func(s *manageSource) bool { return s.created > 0 })
}

// manages reports whether a generator of the kind manage satisfies match. w may be nil.
func (w *Workload) manages(match func(*manageSource) bool) bool {
	if w == nil {
		return false
	}
	for _, b := range w.blocks {
		for _, p := range b.parts {
			if s, ok := p.source.(*manageSource); ok && match(s) {
				return true
			}
		}
	}
	return false
}

// cyclesLedger is the principal of the stub cycles ledger (fsm.CyclesLedger), which signed requests and canisters can
// call. The principal's text form serves as its canister name.
var cyclesLedger = canister.Principal(uint64(fsm.CyclesLedger))

// maxControllers is the maximum number of controllers of a canister.
const maxControllers = 10

// bind returns a copy of s with the canister's module, its controllers and the principals from w filled in. r is the
// route of the calls, or nil if they are sent directly.
func (s *manageSource) bind(w *Workload, r *route, modules []Module) *manageSource {
	bound := *s
	bound.module, bound.principal = find(modules, s.canister), w.principals[s.canister]
	bound.installed = uint64(len(modules))
	if r != nil && len(r.relays) > 0 {
		bound.relay = w.principals[r.relays[len(r.relays)-1]]
	}
	bound.controllers = nil
	if bound.module.Caller != nil {
		bound.controllers = [][]byte{bound.module.Caller}
	}
	for _, name := range SignerNames {
		if name != PageSigner {
			bound.controllers = append(bound.controllers, SignerIdentity(name).Principal())
		}
	}
	for _, m := range modules {
		if slices.Contains(m.Updates, "relay") && len(bound.controllers) < maxControllers {
			bound.controllers = append(bound.controllers, w.principals[m.Name])
		}
	}
	return &bound
}

func (s *manageSource) message(_ uint64, choices *randomChoices) Message {
	m := Message{Canister: fsm.ManagementCanister, Method: pick(choices, s.methods...), Query: s.query}
	if s.module == nil {
		return m
	}
	a := &argument{manageSource: s, randomChoices: choices, target: s.principal}
	if s.created > 0 {
		a.target = a.createdCanister(s.created)
	}
	m.Caller, m.Effective, m.Arg = s.module.Caller, a.target, a.encode(manageArguments[m.Method])
	if method, found := strings.CutPrefix(m.Method, "ledger."); found {
		m.Canister, m.Method = canister.PrincipalText(cyclesLedger), method
	}
	return m
}

// An argument generates the argument of one management call as Candid text.
type argument struct {
	*manageSource
	*randomChoices
	target []byte
	// spoil is the probability that a field gets one of wrongValues.
	spoil float64
}

// encode returns the Candid encoding of a record with the fields that the given function generates. With probability
// a.malformed, the result may have invalid values or be truncated.
func (a *argument) encode(fields func(*argument) []string) []byte {
	malformed := a.withProbability(a.malformed)
	if malformed {
		a.spoil = 0.25
	}
	text := "(" + a.record(fields(a)...) + ")"
	arg, err := candid.Encode(text, nil)
	switch {
	case err != nil && !malformed:
		panic("workload: generated " + clip(text) + ": " + err.Error())
	case err != nil: // the elements of a vec have different types
		return []byte(text)
	case malformed && a.withProbability(0.1):
		return pick(a.randomChoices, arg[:len(arg)/2], noValues)
	}
	return arg
}

// wrongValues have the wrong type for most fields, and the wrong size for most others.
var wrongValues = []string{"0.5", `"text"`, "-1", "variant { unknown }", `blob "x"`, "1" + strings.Repeat("0", 40)}

// record returns a record of fields, each written as "name = value". It leaves out those that are "".
func (a *argument) record(fields ...string) string {
	var text strings.Builder
	for _, field := range fields {
		if name, _, given := strings.Cut(field, " = "); given && a.withProbability(a.spoil) {
			text.WriteString(name + " = " + a.one(wrongValues...) + "; ")
		} else if given {
			text.WriteString(field + "; ")
		}
	}
	return "record { " + text.String() + "}"
}

// one returns one of the texts.
func (a *argument) one(texts ...string) string { return pick(a.randomChoices, texts...) }

// sometimes returns text with the given probability, and otherwise "".
func (a *argument) sometimes(probability float64, text string) string {
	if a.withProbability(probability) {
		return text
	}
	return ""
}

// createdCanister returns the principal of one of the first n canisters that are created during the run.
func (a *argument) createdCanister(n uint64) []byte {
	return canister.Principal(a.installed + 1 + a.random.Uint64N(n))
}

func principalText(p []byte) string { return `principal "` + canister.PrincipalText(p) + `"` }

func blobText(b []byte) string { return "blob " + candid.Quote(b) }

func vecText[T any](items []T, text func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = text(item)
	}
	return "vec { " + strings.Join(texts, "; ") + " }"
}
