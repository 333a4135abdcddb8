package callprint

import (
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/callresult"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

// maxRespelled bounds the values in JSON that get Go's spelling. A printer shows only their beginning.
const maxRespelled = 1 << 20

// InSource is like New, for readers who have made the calls in Go. It prints fields in the order of the
// source, and calls in JSON like any other. A value that has a JSON of its own may keep its whole call in JSON.
func InSource(wasm []byte, shared *candid.Description) Printer {
	p := New(wasm, shared)
	did := string(gostate.CustomSections(wasm)[program.PublicSection+"candid:service"])
	p.style.Order = calltext.FieldOrderOf(did)
	if d, err := candid.Parse(did); err == nil {
		p.fromJSON = d.Methods
	}
	return p
}

// respelledArg returns arg in Candid, if it is in JSON and p converts that.
func (p Printer) respelledArg(method string, arg []byte) []byte {
	if m := p.fromJSON[method]; m != nil && codec.IsJSON(arg) {
		return inCandid(string(arg), m.Args, arg)
	}
	return arg
}

// respelledReply is like respelledArg for a reply.
func (p Printer) respelledReply(method string, reply []byte) []byte {
	m := p.fromJSON[method]
	r, isJSON := codec.ParseJSONReply(reply)
	if m == nil || !isJSON || r.Failed || p.fsm != nil {
		return reply
	}

	text := string(r.Text)
	if len(m.Results) == 1 {
		isError := func(f candid.Field) bool { return callresult.IsErrorCase(f.ID) }
		if t := m.Results[0].Resolved(); t.Kind == candid.Variant && slices.ContainsFunc(t.Fields, isError) {
			text = `{"Ok":` + text + "}"
		}
		text = "[" + text + "]"
	}
	return inCandid(text, m.Results, reply)
}

// inCandid converts an array of values. It returns otherwise if they do not have the form that their types suggest.
func inCandid(array string, types []*candid.Type, otherwise []byte) []byte {
	message, err := candidjson.EncodeWithin(array, types, maxRespelled)
	if err != nil {
		return otherwise
	}
	return message
}
