package workload

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

// maxRelays is the maximum number of relay canisters in the field "via" of a workload line.
const maxRelays = 8

// A route says how a line's calls reach their canister: through relay canisters, as signed requests, or both.
type route struct {
	// relays are canisters with the methods of the built-in relay. The client calls the first, and each calls the next.
	relays []string
	// timeout, in seconds, and cycles apply to each call of a relay.
	timeout, cycles uint32
	signers         []string // one is chosen uniformly at random
}

// readRoute reads the fields via, timeout, cycles and signer. It returns nil if the line's calls are sent directly.
func (p *parser) readRoute(f *jsonFields) *route {
	r := &route{relays: f.names("via"), signers: f.names("signer")}
	r.timeout = uint32(f.number(numberField{name: "timeout", max: 300}))
	r.cycles = uint32(f.number(numberField{name: "cycles", max: math.MaxUint32}))
	switch {
	case len(r.relays) > maxRelays:
		f.fault("field \"via\" has %d canisters; at most %d are allowed", len(r.relays), maxRelays)
	case slices.Contains(r.relays, fsm.ManagementCanister):
		f.fault("field \"via\" has the management canister, which relays no calls")
	case !f.has("via") && (f.has("timeout") || f.has("cycles")):
		f.fault("timeout and cycles belong to the calls of a relay: add \"via\"")
	}
	if f.has("signer") && f.has("caller") {
		f.fault("signer and caller are given; the caller of a signed request is its signer")
	}
	for _, name := range r.signers {
		if !slices.Contains(SignerNames, name) {
			f.fault("field \"signer\" has %q; there are %s", clip(name), strings.Join(SignerNames, ", "))
		}
	}
	for _, name := range r.relays {
		p.canisters[name] = true
	}
	if r.relays == nil && r.signers == nil {
		return nil
	}
	return r
}

// chooseSigner makes m a signed request if the route has signers.
func (r *route) chooseSigner(m *Message, choices *randomChoices) {
	if len(r.signers) > 0 {
		m.Signer = pick(choices, r.signers...)
		m.Caller = SignerIdentity(m.Signer).Principal()
	}
}

// relayed wraps m in one call for each relay canister on its route, and returns the call to the first relay. Each relay
// forwards its argument to the next canister.
func (w *Workload) relayed(m Message) Message {
	r := m.route
	if m.route = nil; r == nil {
		return m
	}
	cycles, method := r.cycles, "relay"
	if m.Query { // a composite query cannot attach cycles
		cycles, method = 0, "ask"
	}
	for _, relay := range slices.Backward(r.relays) {
		callee := w.principals[m.Canister]
		var arg []byte
		for _, n := range []uint32{r.timeout, cycles, uint32(len(callee)), uint32(len(m.Method))} {
			arg = binary.LittleEndian.AppendUint32(arg, n)
		}
		m.Canister, m.Method, m.Arg = relay, method, slices.Concat(arg, callee, []byte(m.Method), m.Arg)
	}
	if m.Signer != "" && m.Canister != fsm.ManagementCanister {
		m.Effective = w.principals[m.Canister]
	}
	return m
}

// principalsOf returns the principals that the modules get when they are installed in order into an empty cluster.
func principalsOf(modules []Module) map[string][]byte {
	principals := map[string][]byte{canister.PrincipalText(cyclesLedger): cyclesLedger}
	for i := range modules {
		principals[modules[i].Name] = canister.Principal(uint64(i) + 1)
	}
	return principals
}

// errNoPrincipals rejects a workload line that needs the canisters' principals when they are unknown. On an existing
// cluster, guessed principals could direct calls to the wrong canisters.
var errNoPrincipals = errors.New("via, signer and the generator manage need the principals of the canisters, " +
	"which only cluster chaos without --data knows")

// checkRoute checks that the canisters' principals are known if the line p needs them, and that each canister in its
// field "via" exports the method relay.
func (w *Workload) checkRoute(p *part, modules []Module) error {
	if _, manages := p.source.(*manageSource); w.principals == nil && (manages || p.route != nil) {
		return errNoPrincipals
	}
	if p.route == nil {
		return nil
	}
	for _, name := range p.route.relays {
		if relay := find(modules, name); !slices.Contains(relay.Updates, "relay") {
			return fmt.Errorf("canister %s in \"via\" is no relay: use a built-in one, such as relay-a", name)
		}
	}
	return nil
}
