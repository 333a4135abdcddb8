package dryrun

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/contract"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// Clients call a Go package in JSON, whose names and formats differ from Candid's. So queries are asked in JSON where
// that is possible: both versions get the same text, and their texts are compared.

// jsonClient has the shapes by which the calls are written and their answers are read.
type jsonClient struct {
	*contract.Contract
	// isBorrowed is set if those are the new version's, since the old one has no contract.
	isBorrowed bool
}

// newJSONClient returns nil unless both versions take JSON, and one of them has a contract.
func newJSONClient(old, next *program.Program) *jsonClient {
	if !preflight.HasJSONClients(old) || !preflight.HasJSONClients(next) {
		return nil
	}
	if c := preflight.ContractOf(old); c != nil {
		return &jsonClient{Contract: c}
	}
	if c := preflight.ContractOf(next); c != nil {
		return &jsonClient{Contract: c, isBorrowed: true}
	}
	return nil
}

// useJSON gives the calls of a method of both versions their arguments in JSON.
func (r *rehearsal) useJSON(p *probe) {
	if r.client == nil || r.client.Sent[p.export] == nil || len(p.calls) == 0 {
		return
	}

	// In JSON, a right and a wrong migration would both look like a change, or the wrong one like none.
	if r.hasRenumberedConstants(p.export) {
		p.addAnswerGap("clients will see other numbers for its constants, which were compared by name, in Candid")
		return
	}

	p.members = map[string]bool{}
	writer := clientjson.NewWriter(rand.New(rand.NewPCG(1, 1)), noValues{})
	for _, c := range p.calls {
		arg := writer.TranslateIDs(r.client.Sent[p.export], c.args[beforeUpgrade])
		isWhole := arg.JSON != nil && !arg.Altered && (c.keepsNames || !r.client.isBorrowed)
		switch {
		case !isWhole: // it would not reach the data that it was chosen for
			p.addAnswerGap(comparedInCandid)
		case p.isUpdate: // with the suffix, its reply is in Candid
			c.json = arg.JSON
		default:
			c.json = bytes.TrimSuffix(arg.JSON, []byte(codec.TypedReplySuffix))
		}
	}
}

// sendInEitherForm is like send, but turns to Candid for good if JSON keeps a call from its purpose.
func (r *rehearsal) sendInEitherForm(p *probe, c *call, s side) (fsm.Result, error) {
	result, err := r.send(p, c, s)
	if err != nil || c.json == nil || result.Status != fsm.StatusRejected {
		return result, err
	}

	// The old version refuses an argument whose shapes were a wrong guess. If the new one refuses it, that is a changed
	// answer for a query, but an update must still reach its method.
	if s == afterUpgrade && !p.isUpdate {
		return result, nil
	}
	c.json = nil
	p.addAnswerGap(comparedInCandid)
	return r.send(p, c, s)
}

const comparedInCandid = "an argument could not be written in JSON, so its answer was compared in Candid"

// noValues is the clientjson.Values of a Writer whose generated arguments are not used.
type noValues struct{}

func (noValues) Text() string                 { return "" }
func (noValues) Integer(candid.Kind) *big.Int { return new(big.Int) }
func (noValues) Time() time.Time              { return time.Time{} }

// hasRenumberedConstants reports whether a method takes or returns a constant whose number changes.
func (r *rehearsal) hasRenumberedConstants(export string) bool {
	isKept := func(value uint64, name string) bool {
		for _, e := range r.next.shared {
			if e[value] == name {
				return true
			}
		}
		return false
	}

	signature := r.old.signature(export)
	seen := map[*candid.Type]bool{}
	for queue := slices.Concat(signature.Args, signature.Results); len(queue) > 0; queue = queue[1:] {
		t := queue[0].Resolved()
		if seen[t] {
			continue
		}
		seen[t] = true

		for value, name := range r.old.shared[r.old.hints.Of(t).Enum] {
			if name != "" && !isKept(value, name) {
				return true
			}
		}
		if t.Elem != nil {
			queue = append(queue, t.Elem)
		}
		for _, f := range t.Fields {
			queue = append(queue, f.Type)
		}
	}
	return false
}

// jsonAnswer returns the result of a call in JSON as a tree. The old version's answers must be read first.
func (r *rehearsal) jsonAnswer(p *probe, result fsm.Result, s side) any {
	if failure, failed := failureOf(result); failed {
		return failure
	}

	reply, isReply := codec.ParseJSONReply(result.Reply)
	if reply.Failed {
		return note("error " + clientjson.Literal(string(reply.Text)))
	}
	tree, err := parseJSON(string(reply.Text))
	if !isReply || err != nil {
		return note(fmt.Sprintf("%x", result.Reply))
	}

	reader := answerReader{probe: p, shapes: r.client.Received[p.export], side: s, isBorrowed: r.client.isBorrowed}
	return reader.results(tree)
}

// answerReader marks the structs in an answer as records. From the new version's, it removes the added members.
type answerReader struct {
	*probe
	shapes     *clientjson.Method
	side       side
	isBorrowed bool
}

func (a answerReader) results(tree any) any {
	refs := a.shapes.Params
	if len(refs) == 1 {
		return a.value(tree, refs[0], "")
	}

	list, _ := tree.([]any)
	for i := range min(len(list), len(refs)) {
		list[i] = a.value(list[i], refs[i], fmt.Sprint(i))
	}
	return tree
}

// value returns v, whose path without keys and indices is field. A part that does not fit the shape stays as it is.
func (a answerReader) value(v any, r clientjson.Ref, field string) any {
	s := a.shapes.Shape(a.shapes.Pointee(r))
	switch v := v.(type) {
	case []any:
		for i := 0; i < len(v) && (s.Kind == clientjson.Slice || s.Kind == clientjson.Array); i++ {
			v[i] = a.value(v[i], s.Elem, field+"[]")
		}
	case map[string]any:
		if s.Kind == clientjson.Struct {
			return a.record(v, s, field)
		}
		if s.Kind == clientjson.Map {
			for key, elem := range v {
				v[key] = a.value(elem, s.Elem, field+"[]")
			}
		}
	}
	return v
}

func (a answerReader) record(object map[string]any, s *clientjson.Shape, field string) record {
	out := record{}
	for name, member := range object {
		inner := field + "." + name
		i := slices.IndexFunc(s.Fields, func(f clientjson.Field) bool { return f.Name == name })

		switch {
		case a.side == beforeUpgrade:
			a.members[inner] = true
		case a.isBorrowed && !a.members[inner]:
			a.addGap("members that no old answer has were taken for added ones")
			continue
		case !a.isBorrowed && i < 0:
			continue
		}

		if i >= 0 {
			member = a.value(member, s.Fields[i].Shape, inner)
		}
		out[name] = member
	}
	return out
}
