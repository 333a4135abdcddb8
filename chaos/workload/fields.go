package workload

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// jsonFields holds the members of one JSON object. It collects errors so that all of a line's are reported at once.
type jsonFields struct {
	members map[string]json.RawMessage
	known   []string // the member names that were looked up
	faults  []error
}

// parseJSONFields parses exactly one JSON object and rejects duplicate names.
func parseJSONFields(text []byte) (*jsonFields, error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	open, err := decoder.Token()
	if err != nil {
		return nil, notJSON(err)
	}
	if open != json.Delim('{') {
		return nil, errors.New(`not a JSON object; a line looks like {"canister":"kv","method":"put","text":"a=1"}`)
	}
	f := &jsonFields{members: map[string]json.RawMessage{}}
	for decoder.More() {
		if err := f.readMember(decoder); err != nil {
			return nil, err
		}
	}
	if _, err := decoder.Token(); err != nil {
		return nil, notJSON(err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("more text after the JSON object; each line is one object")
	}
	return f, nil
}

// halfCharacter returns the first JSON escape of an unpaired UTF-16 surrogate in value, or "". Go's decoder would
// silently replace it. Preconditions: value is valid JSON.
func halfCharacter(value []byte) string {
	high := ""
	for i := 0; i < len(value); i++ {
		unit := rune(0)
		text := ""
		if value[i] == '\\' {
			if value[i+1] == 'u' {
				text = string(value[i : i+6])
				n, _ := strconv.ParseUint(text[2:], 16, 16) // it is valid
				unit, i = rune(n), i+4
			}
			i++
		}
		isLow := unit >= 0xdc00 && unit < 0xe000
		switch {
		case high != "" && !isLow:
			return high
		case high == "" && isLow:
			return text
		}
		if high = ""; unit >= 0xd800 && unit < 0xdc00 {
			high = text
		}
	}
	return high
}

func (f *jsonFields) readMember(decoder *json.Decoder) error {
	name, err := decoder.Token()
	if err != nil {
		return notJSON(err)
	}
	var value json.RawMessage
	if err := decoder.Decode(&value); err != nil {
		return notJSON(err)
	}
	if _, twice := f.members[name.(string)]; twice {
		return fmt.Errorf("field %q appears twice", clip(name.(string)))
	}
	if half := halfCharacter(value); half != "" {
		return fmt.Errorf("field %q has %s, which is half of a character: characters beyond \\uffff are two such escapes", name, half)
	}
	f.members[name.(string)] = value
	return nil
}

func notJSON(err error) error {
	// Decoder.Token reports the end as a syntax error, which only its text tells apart.
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) || err.Error() == "unexpected end of JSON input" {
		return errors.New("not JSON: the line ends in the middle of an object")
	}
	return fmt.Errorf("not JSON: %w", err)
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
