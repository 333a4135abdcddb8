package gotest

import (
	"encoding/json"
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// A later call may need a value from inside a JSON value of a reply, such as an ID in a map[string]any. The Go types of
// the results do not show where that is. So this file looks the value up in the reply that the failure has recorded,
// and writes code that follows the same path through the test's own result.

// selectInJSONValue is like selectResult, for a value within a JSON value of reply.
func (l *literals) selectInJSONValue(fn *types.Func, names []string, reply []byte,
	r ScenarioReference) (_ selection, ok bool) {
	results, fails := gotypes.Results(fn)
	sent, err := candid.Args(reply)
	if err != nil || len(sent) == 0 {
		return selection{}, false
	}

	if fails { // the results are in the case Ok, and in a tuple if there are several
		_, inner, _ := sent[0].Case()
		sent = []candid.Raw{inner}
		if len(results) > 1 {
			sent = make([]candid.Raw, len(results))
			for i := range sent {
				sent[i], _ = inner.Item(uint32(i))
			}
		}
	}

	for i := range min(len(results), len(sent)) {
		if s, ok := l.findJSONValue(selection{expr: names[i], typ: results[i]}, sent[i], r); ok {
			return s, true
		}
	}
	return selection{}, false
}

// findJSONValue searches for the value of r in the JSON values at or below s. sent is the value that s had in the
// failure's reply. Parts of sent that cannot be decoded are skipped.
func (l *literals) findJSONValue(s selection, sent candid.Raw, r ScenarioReference) (found selection, ok bool) {
	if text, isJSON := clientjson.TextOf(sent); isJSON {
		return l.withinJSON(s, text, r)
	}

	s.guards = slices.Clip(s.guards) // siblings append to them
	switch t, _ := sent.Encoded(); {
	case t == nil:
	case t.Kind == candid.Opt:
		inner, _, _ := sent.Opt()
		return l.findJSONValue(s, inner, r)
	case t.Kind == candid.Record:
		for i := 0; i < len(t.Fields) && !ok; i++ {
			field, _ := sent.Item(t.Fields[i].ID)
			if inner := s; inner.enter(t.Fields[i].ID) {
				found, ok = l.findJSONValue(inner, field, r)
			}
		}
	case t.Kind == candid.Vec:
		items, _ := sent.Vec(maxLiteralItems)
		for i := 0; i < len(items) && !ok; i++ {
			if inner := s; inner.enter(uint32(i)) {
				found, ok = l.findJSONValue(inner, items[i], r)
			} else if inner.enterEntry(items[i]) {
				elem, _ := items[i].Item(1)
				found, ok = l.findJSONValue(inner, elem, r)
			}
		}
	}
	return found, ok
}

// enterEntry moves s to an element of the map that it selects. pair is that map entry in the reply: a key and a value.
// enterEntry fails unless the keys are strings.
func (s *selection) enterEntry(pair candid.Raw) bool {
	m, isMap := s.typ.Underlying().(*types.Map)
	rawKey, _ := pair.Item(0)
	key, err := rawKey.Text()
	if !isMap || err != nil || !gotypes.IsBasicWith(m.Key(), types.IsString) {
		return false
	}

	s.expr = fmt.Sprintf("%s[%q]", s.expr, key)
	s.typ = m.Elem()
	s.addressable = false
	return true
}

// withinJSON returns a selection for the value of r inside s, whose JSON was text in the failure. The expression
// marshals s, and descends one key or index at a time. It yields the zero value if a run of the test lacks the path.
func (l *literals) withinJSON(s selection, text []byte, r ScenarioReference) (_ selection, ok bool) {
	path, ok := jsonPath(text, r)
	isWhole := !r.IsInteger && string(text) == r.Value
	if !ok && !isWhole {
		return s, false
	}

	unmarshal, raw := l.std("encoding/json", "Unmarshal"), l.std("encoding/json", "RawMessage")
	body := fmt.Sprintf("text, _ := %s(%s)\n", l.std("encoding/json", "Marshal"), s.addressIfAny())
	for i, step := range path {
		container := "map[string]" + raw
		if index, isIndex := step.(int); isIndex {
			container = fmt.Sprintf("[%d]%s", index+1, raw)
		}
		body += fmt.Sprintf("var level%d %s\n_ = %s(text, &level%[1]d)\ntext = level%[1]d[%#[4]v]\n", i, container,
			unmarshal, step)
	}

	if isWhole {
		body += "return string(text)"
	} else {
		body += "_ = " + unmarshal + "(text, &v)\nreturn v"
	}
	s.typ = r.goType()
	s.expr = fmt.Sprintf("func() (v %s) {\n%s\n}()", s.typ, body)
	return s, true
}

// addressIfAny returns the operand with which the module would call json.Marshal for s. That is the address of s behind
// a pointer or in a slice, which matters for a marshaler with a pointer receiver.
func (s *selection) addressIfAny() string {
	if s.addressable {
		return "&" + s.expr
	}
	return s.expr
}

// goType returns a type that holds the value of r.
func (r ScenarioReference) goType() types.Type {
	if !r.IsInteger {
		return types.Typ[types.String]
	}
	if _, err := strconv.ParseInt(r.Value, 10, 64); err != nil {
		return types.Typ[types.Uint64]
	}
	return types.Typ[types.Int64]
}

// jsonPath returns the keys and indexes that lead to the value of r in text.
func jsonPath(text []byte, r ScenarioReference) (path []any, ok bool) {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	var value string
	switch {
	case json.Unmarshal(text, &object) == nil:
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if rest, ok := jsonPath(object[key], r); ok {
				return append([]any{key}, rest...), true
			}
		}
	case json.Unmarshal(text, &list) == nil:
		for i, item := range list {
			if rest, ok := jsonPath(item, r); ok {
				return append([]any{i}, rest...), true
			}
		}
	case json.Unmarshal(text, &value) == nil:
		return nil, !r.IsInteger && value == r.Value
	}
	return nil, r.IsInteger && string(text) == r.Value
}
