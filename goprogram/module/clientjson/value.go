package clientjson

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// IsValue reports whether t is a JSON value (see codec.JSONField). It is encoded like a text.
func IsValue(t *candid.Type) bool {
	t = t.Resolved()
	return t.Kind == candid.Record && len(t.Fields) == 1 && t.Fields[0].ID == codec.JSONFieldID &&
		t.Fields[0].Type.Resolved().Kind == candid.Text
}

// TextOf returns the text of r, and reports whether r is a JSON value.
func TextOf(r candid.Raw) (text []byte, ok bool) {
	t, encoded := r.Encoded()
	if t == nil || !IsValue(t) {
		return nil, false
	}
	return contents(encoded), true
}

// IsAbsent reports whether a record's field is a JSON value that an object leaves out.
func IsAbsent(field candid.Raw) bool {
	text, ok := TextOf(field)
	return ok && len(text) == 0
}

// HasValue reports whether one of the types is or contains a JSON value.
func HasValue(types []*candid.Type) bool {
	seen := map[*candid.Type]bool{}
	var has func(*candid.Type) bool
	has = func(t *candid.Type) bool {
		if t = t.Resolved(); seen[t] {
			return false
		}
		seen[t] = true
		return IsValue(t) || t.Elem != nil && has(t.Elem) ||
			slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return has(f.Type) })
	}
	return slices.ContainsFunc(types, has)
}

// ValueText returns the JSON that the text of a JSON value stands for. The caller must first test for an absent field,
// whose text is empty.
func ValueText(text []byte) []byte {
	switch {
	case len(text) == 0:
		return []byte(null)
	case json.Valid(text):
		return text
	}
	return []byte(Literal(string(text)))
}

const null = "null"

// Literal returns the JSON of a string, or of another value that always marshals. It does not escape HTML.
func Literal(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	_ = e.Encode(v)
	return strings.TrimSuffix(b.String(), "\n")
}

// IsNumber reports whether text is a JSON number, without space around it.
func IsNumber(text string) bool {
	isDigit := func(c byte) bool { return '0' <= c && c <= '9' }
	return text != "" && (text[0] == '-' || isDigit(text[0])) && isDigit(text[len(text)-1]) && json.Valid([]byte(text))
}
