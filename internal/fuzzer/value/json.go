package value

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/gopackage/guest/codec"
)

// InJSON returns a message with the integers and strings of the JSON in a message's texts and blobs, or nil if there
// are none. A program that takes encoded commands mostly encodes its replies too, and later commands need their IDs.
func (c Cache) InJSON(message []byte) []byte {
	var found jsonValues
	for _, p := range c.Decode(message).Parts {
		if class := ClassOf(p.Type); class == Text || class == Blob {
			d := json.NewDecoder(bytes.NewReader(Contents(class, message[p.Start:p.End])))
			d.UseNumber()
			var v any
			if d.Decode(&v) == nil && !d.More() {
				found.add("", v)
			}
		}
	}
	if found.types == nil {
		return nil
	}
	return append(candid.Header(found.types), found.encoded...)
}

// jsonValues has each value in a record of its own, under the label that a command's field of that name has.
type jsonValues struct {
	types   []*candid.Type
	encoded []byte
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
