package value

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
)

// InJSON returns a message with the integers and strings of the JSON in a message's texts and blobs, or nil if there
// are none. A program that takes encoded commands mostly encodes its replies too, and later commands need their IDs.
func (c Cache) InJSON(message []byte) []byte {
	var found jsonValues
	for _, p := range c.Decode(message).Parts {
		if class := ClassOf(p.Type); class == Text || class == Blob {
			found.addText(Contents(class, message[p.Start:p.End]))
		}
	}
	return found.message()
}

// InCandid returns a message with the integers and strings of the argument of a call in JSON, or nil if there are none.
// It returns any other argument as it is.
func InCandid(arg []byte) []byte {
	if !codec.IsJSON(arg) || len(arg) > MaxMessageBytes {
		return arg
	}
	return valuesOf(arg)
}

func valuesOf(text []byte) []byte {
	var found jsonValues
	found.addText(text)
	return found.message()
}

// jsonScalar matches a string or a number in valid JSON.
var jsonScalar = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*`)

// ReplaceInJSON returns the argument of a call in JSON with other strings and integers, also among its keys.
func ReplaceInJSON(arg []byte, replacements map[Scalar]Scalar) []byte {
	return jsonScalar.ReplaceAllFunc(arg, func(token []byte) []byte {
		old := Scalar{Text: string(token), IsInteger: token[0] != '"'}
		if !old.IsInteger && json.Unmarshal(token, &old.Text) != nil {
			return token
		}

		s, changes := replacements[old]
		switch {
		case !changes:
			return token
		case s.IsInteger:
			return []byte(s.Text)
		}
		quoted, _ := json.Marshal(s.Text) // a string always marshals
		return quoted
	})
}

// jsonValues has each value in a record of its own, under the label that a command's field of that name has.
type jsonValues struct {
	types   []*candid.Type
	encoded []byte
}

// addText adds the values of text, if that is JSON.
func (found *jsonValues) addText(text []byte) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if d.Decode(&v) == nil && !d.More() {
		found.add("", v)
	}
}

func (found *jsonValues) message() []byte {
	if found.types == nil {
		return nil
	}
	return append(candid.Header(found.types), found.encoded...)
}

func (found *jsonValues) add(name string, v any) {
	addType := func(k candid.Kind) {
		field := candid.Field{ID: candid.Hash(codec.SnakeCase(name)), Type: &candid.Type{Kind: k}}
		found.types = append(found.types, &candid.Type{Kind: candid.Record, Fields: []candid.Field{field}})
	}
	if len(found.types) == maxFacts/2 { // a record is a fact too
		return
	}

	switch v := v.(type) {
	case string:
		addType(candid.Text)
		found.encoded = AppendContents(found.encoded, Text, []byte(v))
	case json.Number:
		if n, err := v.Int64(); err == nil {
			addType(candid.Int64)
			found.encoded = binary.LittleEndian.AppendUint64(found.encoded, uint64(n))
		} else if n, err := strconv.ParseUint(v.String(), 10, 64); err == nil {
			addType(candid.Nat64)
			found.encoded = binary.LittleEndian.AppendUint64(found.encoded, n)
		}
	case []any:
		for _, item := range v {
			found.add(name, item)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			found.add(key, v[key])
		}
	}
}
