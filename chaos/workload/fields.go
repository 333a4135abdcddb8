package workload

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// jsonFields holds the members of one JSON object. It collects errors so that all of a line's are reported at once.
type jsonFields struct {
	members map[string]json.RawMessage
	known   []string // the member names that were looked up
	faults  []error
}

// parseJSONFields parses exactly one JSON object. It rejects duplicate names and unpaired surrogates.
func parseJSONFields(text []byte) (*jsonFields, error) {
	f := new(jsonFields)
	err := jsonv2.Unmarshal(text, &f.members)

	syntax, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case isSyntax && errors.Is(err, jsontext.ErrDuplicateName):
		return nil, fmt.Errorf("field %q appears twice", clip(syntax.JSONPointer.LastToken()))
	case errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errors.New("not JSON: the line ends in the middle of an object")
	case isSyntax:
		return nil, fmt.Errorf("not JSON: %w", syntax.Err)
	case err != nil || f.members == nil:
		return nil, errors.New(`not a JSON object; a line looks like {"canister":"kv","method":"put","text":"a=1"}`)
	}
	return f, nil
}

func (f *jsonFields) fault(format string, args ...any) {
	f.faults = append(f.faults, fmt.Errorf(format, args...))
}

func (f *jsonFields) has(name string) bool {
	_, there := f.members[name]
	return there
}

// take decodes a member into value and reports whether it was present and valid. For an invalid member it records an
// error, in which the text wanted describes a valid value.
func (f *jsonFields) take(name string, value any, wanted string) bool {
	f.known = append(f.known, name)
	text, there := f.members[name]
	if !there {
		return false
	}
	if string(text) == "null" || json.Unmarshal(text, value) != nil {
		f.fault("field %q is %s; it must be %s", name, clip(string(text)), wanted)
		return false
	}
	return true
}

// text returns the string member with the given name. The second argument is the default for an absent member.
func (f *jsonFields) text(name, otherwise string) string {
	f.take(name, &otherwise, "a string")
	return otherwise
}

// arguments returns the text of a member that is an array. A string stands for its contents, so that a template can
// have a variable in place of a number.
func (f *jsonFields) arguments(name string) (text string, isGiven bool) {
	if value := f.members[name]; bytes.HasPrefix(value, []byte("[")) {
		f.known = append(f.known, name)
		return string(value), true
	}
	isGiven = f.take(name, &text, "an array")
	return text, isGiven
}

// name is like text for a member that holds the name of a canister or method. It records an error if the name is empty
// or too long.
func (f *jsonFields) name(name, otherwise string) string {
	value := f.text(name, otherwise)
	f.checkName(name, value)
	return value
}

// names is like name for a member that holds a list of names or a single name.
func (f *jsonFields) names(name string, otherwise ...string) []string {
	if text, there := f.members[name]; there && bytes.HasPrefix(text, []byte(`"`)) {
		return []string{f.name(name, "")}
	}
	var given []string
	if !f.take(name, &given, "a string or a list of strings") {
		return otherwise
	}
	if len(given) == 0 {
		f.fault("field %q is an empty list", name)
	}
	for _, value := range given {
		f.checkName(name, value)
	}
	return given
}

func (f *jsonFields) checkName(field, value string) {
	switch {
	case value == "":
		if f.has(field) {
			f.fault("field %q is empty", field)
		} else {
			f.fault("field %q is missing", field)
		}
	case len(value) > MaxNameBytes:
		f.fault("field %q is %d bytes long; at most %d are allowed", field, len(value), MaxNameBytes)
	}
}

// A boundedField describes a numeric member of a line: its name, its default value (otherwise) and its bounds.
type boundedField[N uint64 | float64] struct {
	name                string
	otherwise, min, max N
}

type (
	numberField   = boundedField[uint64]
	fractionField = boundedField[float64]
)

func (f *jsonFields) number(n numberField) uint64 { return bounded(f, n, "a whole number") }

func (f *jsonFields) fraction(n fractionField) float64 { return bounded(f, n, "a number") }

func bounded[N uint64 | float64](f *jsonFields, n boundedField[N], kind string) N {
	value := n.otherwise
	wanted := fmt.Sprintf("%s from %v to %v", kind, n.min, n.max)
	if f.take(n.name, &value, wanted) && (value < n.min || value > n.max) {
		f.fault("field %q is %v; it must be %s", n.name, value, wanted)
		return n.otherwise
	}
	return value
}

func (f *jsonFields) flag(name string) bool {
	var value bool
	f.take(name, &value, "true or false")
	return value
}

// unknown records an error for each field that was never looked up. Call it after reading all known fields.
func (f *jsonFields) unknown(what string) {
	for _, name := range slices.Sorted(maps.Keys(f.members)) {
		if !slices.Contains(f.known, name) {
			f.fault("unknown field %q; %s has %s", clip(name), what, strings.Join(f.known, ", "))
		}
	}
}

// clip truncates text that is quoted in an error message.
func clip(text string) string {
	const limit = 60
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}
