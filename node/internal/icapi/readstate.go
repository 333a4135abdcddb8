package icapi

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// The cluster presents itself as a single subnet, the root subnet, whose canister range covers all principals.
var (
	subnetID       = sync.OnceValue(func() []byte { return envelope.Principal(certificate.RootKey()) })
	canisterRanges = envelope.Marshal([][2][]byte{{{}, bytes.Repeat([]byte{0xff}, envelope.MaxPrincipalBytes)}})
)

// pathForm describes one kind of path that read_state may request, and how to read it. In pattern, * stands for any
// label.
type pathForm struct {
	pattern string
	// shortest is the number of labels that a path must have at least.
	shortest int
	read     func(*stateTree, []string) error
}

var pathForms = []pathForm{
	{"time", 1, nil},
	{"api_boundary_nodes/*/domain|ipv4_address|ipv6_address", 1, nil},
	{"subnet/*/public_key|type|canister_ranges", 1, (*stateTree).readSubnet},
	{"subnet/*/node/*/public_key", 3, (*stateTree).readSubnet},
	{"subnet/*/metrics", 3, (*stateTree).readMetrics},
	{"canister_ranges/*", 2, (*stateTree).readRanges},
	{"request_status/*/status|reply|reject_code|reject_message|error_code", 2, (*stateTree).readRequest},
	{"canister/*/module_hash|controllers|canister_creation_timestamp|last_install_timestamp", 3,
		(*stateTree).readCanister},
	{"canister/*/metadata/*", 4, (*stateTree).readCanister},
}

func (f pathForm) matches(path []string) bool {
	pattern := strings.Split(f.pattern, "/")
	if len(path) < f.shortest || len(path) > len(pattern) {
		return false
	}
	for i, label := range path {
		if pattern[i] != "*" && !slices.Contains(strings.Split(pattern[i], "|"), label) {
			return false
		}
	}
	return true
}

// stateTree builds the hash tree for one read_state request. The tree contains only the requested values and nothing is
// pruned, so it also proves the absence of requested paths that have no value.
type stateTree struct {
	*exchange
	state *fsm.StateView

	top, subnet, canister, metadata certificate.Children
	// requestID is the ID of the call whose status is requested. One read_state request may ask for only one.
	requestID string
}

// readState returns a certificate of the requested paths.
func (x *exchange) readState(state *fsm.StateView) ([]byte, error) {
	type children = certificate.Children
	t := &stateTree{exchange: x, state: state, subnet: children{}, canister: children{}, metadata: children{},
		top: children{"time": certificate.Nat(uint64(state.Info().AgentTime))}}
	for _, labels := range x.Content.Paths {
		path := make([]string, len(labels))
		for i, label := range labels {
			path[i] = string(label)
		}
		i := slices.IndexFunc(pathForms, func(f pathForm) bool { return f.matches(path) })
		if i < 0 {
			return nil, badRequest("the path %.100q cannot be requested", "/"+strings.Join(path, "/"))
		}
		if read := pathForms[i].read; read != nil {
			if err := read(t, path); err != nil {
				return nil, err
			}
		}
	}
	nest := func(into children, label string, below children) {
		if len(below) > 0 {
			into[label] = certificate.Map(below)
		}
	}
	canisters, subnets := children{}, children{}
	nest(t.canister, "metadata", t.metadata)
	nest(canisters, string(x.effective), t.canister)
	nest(t.top, "canister", canisters)
	nest(subnets, string(subnetID()), t.subnet)
	nest(t.top, "subnet", subnets)
	return envelope.Marshal(callResponse{Certificate: certificate.Certify(certificate.Map(t.top))}), nil
}

func only(label []byte, t *certificate.Tree) *certificate.Tree {
	return certificate.Map(certificate.Children{string(label): t})
}

func (t *stateTree) readSubnet([]string) error {
	if t.subnet["node"] == nil {
		t.subnet["public_key"] = certificate.Leaf(certificate.RootKey())
		t.subnet["type"] = certificate.Text("application")
		t.subnet["canister_ranges"] = certificate.Leaf(canisterRanges)
		t.subnet["node"] = only(node().Principal(), only([]byte("public_key"), certificate.Leaf(node().Key)))
	}
	return nil
}

func (t *stateTree) readRanges([]string) error {
	if !t.route.subnet {
		return badRequest("/canister_ranges can only be read at /api/v3/subnet/ID/read_state")
	}
	t.top["canister_ranges"] = only(subnetID(), only(nil, certificate.Leaf(canisterRanges)))
	return nil
}

func (t *stateTree) readMetrics(path []string) error {
	if !t.route.subnet || path[1] != string(t.effective) {
		return badRequest("/subnet/ID/metrics can only be read at /api/v3/subnet/ID/read_state")
	}
	if t.subnet["metrics"] != nil {
		return nil
	}
	info, canisters, size := t.state.Info(), t.state.Canisters(), uint64(0)
	for _, c := range canisters {
		size += c.MemoryBytes
	}
	type cycles struct {
		Low  uint64 `cbor:"low"`
		High uint64 `cbor:"high"`
	}
	t.subnet["metrics"] = certificate.Leaf(envelope.Marshal(struct {
		Canisters int    `cbor:"num_canisters"`
		Bytes     uint64 `cbor:"canister_state_bytes"`
		Cycles    cycles `cbor:"consumed_cycles_total"`
		Updates   uint64 `cbor:"update_transactions_total"`
	}{len(canisters), size, cycles{info.Burned.Lo, info.Burned.Hi}, info.Requests}))
	return nil
}

func (t *stateTree) readRequest(path []string) error {
	id := path[1]
	switch {
	case len(id) != len(fsm.RequestID{}):
		return badRequest("a request ID has %d bytes, not %d", len(fsm.RequestID{}), len(id))
	case id == t.requestID:
		return nil
	case t.requestID != "":
		return badRequest("all paths below /request_status must name the same request")
	}
	t.requestID = id
	s := t.state.Request(fsm.RequestID([]byte(id)))
	switch {
	case s == nil:
		return nil
	case !bytes.Equal(s.Sender, t.Content.Sender):
		return forbidden("only the sender of a request may read its status")
	case t.anonymousPage() && !s.FromPage:
		return forbidden("a web page may not read the status of a program's anonymous request")
	case !bytes.Equal(s.Request.Effective, t.effective):
		return forbidden("the request was sent to %s: read its status there",
			canister.PrincipalText(s.Request.Effective))
	case !t.Allows(s.Request.Target):
		return forbidden("the request's canister is not among the targets of a delegation")
	}
	t.top["request_status"] = only([]byte(id), statusTree(s))
	return nil
}

func (t *stateTree) readCanister(path []string) error {
	if t.route.subnet || path[1] != string(t.effective) {
		return badRequest("/canister/ID can only be read at /api/v3/canister/ID/read_state")
	}
	if path[2] == "metadata" && !utf8.ValidString(path[3]) {
		return badRequest("the name of metadata must be UTF-8")
	}
	switch c := t.state.CanisterAt(t.effective); {
	case c == nil:
	case path[2] == "controllers":
		t.canister[path[2]] = certificate.Leaf(envelope.Marshal(append([][]byte{}, c.Controllers...)))
	case c.Program == nil:
	case path[2] == "module_hash":
		t.canister[path[2]] = certificate.Leaf(c.Module[:])
	case path[2] == "metadata":
		return t.readMetadata(c, path[3])
	}
	return nil
}

func (t *stateTree) readMetadata(c *fsm.CanisterInfo, name string) error {
	section, public := c.Program.Sections[program.PublicSection+name]
	if !public {
		var private bool
		if section, private = c.Program.Sections[program.PrivateSection+name]; !private {
			return nil
		}
		if !t.controls(c) {
			return forbidden("the metadata %.100q is private: only controllers may read it", name)
		}
	}
	if t.metadata[name] == nil {
		t.metadata[name] = certificate.Leaf(section)
	}
	return nil
}
