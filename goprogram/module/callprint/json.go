package callprint

import (
	"bytes"
	"cmp"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/module/candidjson"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// ArgsJSON returns a call's whole arguments as an array, or nil if the method's types do not describe them. For a Go
// package it is nil unless `cluster call` would send the same values with it.
func (p Printer) ArgsJSON(method string, arg []byte) json.RawMessage {
	m := p.signature(method)
	switch {
	case m == nil:
		return nil
	case len(arg) == 0 && len(m.Args) == 0:
		return json.RawMessage("[]")
	case p.contract != nil:
		return p.goArgs(method, arg)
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

// goArgs is ArgsJSON for a Go package.
func (p Printer) goArgs(method string, arg []byte) json.RawMessage {
	c, isGuess := p.contract()
	if codec.IsJSON(arg) {
		if !json.Valid(arg) || !utf8.Valid(arg) {
			return nil
		}
		return bytes.TrimSpace(arg)
	}

	values, err := candid.Args(arg)
	texts, isExact := c.Sent[method].Exact(values)
	array := "[" + strings.Join(texts, ",") + "]"
	if err != nil || !isExact || (isGuess && !candidjson.HasOnlyScalars(array)) {
		return nil
	}
	return json.RawMessage(array)
}

// NeedsExactText reports whether a tool that rewrites the JSON of an argument may change its values: a Go package may
// keep the text, as in a json.RawMessage, or a string is not UTF-8.
func (p Printer) NeedsExactText(method string, arg []byte) bool {
	if p.contract == nil || !codec.IsJSON(arg) {
		return false
	}
	c, _ := p.contract()
	return (c.Sent[method] != nil && c.Sent[method].KeepsText()) || bytes.Contains(arg, []byte(`\udc`))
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
	if result == nil || p.contract == nil {
		return result, failure
	}

	// Only the contract has the names in JSON.
	c, isGuess := p.contract()
	switch exact := goResult(c.Received[method], reply); {
	case isGuess:
	case exact != "":
		return json.RawMessage(exact), ""
	case !candidjson.HasOnlyScalars(string(result)):
		return nil, ""
	}
	return result, ""
}

// goResult returns the results in a successful Candid reply as encoding/json writes them, or "" if that is not known.
func goResult(results *clientjson.Method, reply []byte) string {
	values, err := candid.Args(reply)
	if results == nil || err != nil || len(values) == 0 {
		return ""
	}

	// The results of a method that can fail are in the case Ok, and in a tuple if there are several.
	if t, _ := values[0].Encoded(); t.Kind == candid.Variant {
		_, inner, _ := values[0].Case() // Args has validated it
		values = []candid.Raw{inner}
		if len(results.Params) > 1 {
			values = make([]candid.Raw, len(results.Params))
			for i := range values {
				values[i], _ = inner.Item(uint32(i))
			}
		}
	}

	switch texts, isExact := results.Exact(values); {
	case !isExact:
		return ""
	case len(texts) == 1:
		return texts[0]
	default:
		return "[" + strings.Join(texts, ",") + "]"
	}
}

func (p Printer) signature(method string) *candid.Method {
	if p.service == nil {
		return nil
	}
	return p.service.Methods[p.MethodName(method)]
}
