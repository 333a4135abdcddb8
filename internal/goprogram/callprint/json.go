package callprint

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/goprogram/candidjson"
	"github.com/lockstep-raft/lockstep/internal/goprogram/omitted"
	"github.com/lockstep-raft/lockstep/internal/guest/codec"
)

// ArgsJSON returns a call's whole arguments as an array, or nil if the method's types do not describe them.
func (p Printer) ArgsJSON(method string, arg []byte) json.RawMessage {
	m := p.signature(method)
	switch {
	case m == nil:
		return nil
	case codec.IsJSON(arg) && json.Valid(arg):
		return bytes.ToValidUTF8(arg, []byte("\ufffd"))
	case len(arg) == 0 && len(m.Args) == 0:
		return json.RawMessage("[]")
	}

	if whole := omitted.Restore(arg, m.Args); whole != nil {
		arg = whole
	}
	text, err := candidjson.Decode(arg, m.Args)
	if err != nil {
		return nil
	}
	if len(m.Args) == 1 {
		text = "[" + text + "]"
	}
	return json.RawMessage(text)
}

// ResultJSON returns a reply's whole result, or else the method's error. It returns neither if the method's types do
// not describe the reply.
func (p Printer) ResultJSON(method string, reply []byte) (result json.RawMessage, failure string) {
	if r, ok := codec.ParseJSONReply(reply); ok && r.Failed {
		return nil, cmp.Or(string(r.Text), "error")
	} else if ok && json.Valid(r.Text) {
		return r.Text, ""
	}

	m := p.signature(method)
	if m == nil {
		return nil, ""
	}
	result, failure, _ = candidjson.Result(reply, m.Results)
	return result, failure
}

func (p Printer) signature(method string) *candid.Method {
	if p.service == nil {
		return nil
	}
	return p.service.Methods[p.MethodName(method)]
}
