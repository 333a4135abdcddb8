package codec

import (
	"reflect"
	"slices"
	"strings"
)

// Names says how DecodeStored has treated the names in a message.
type Names struct {
	// Renamed has the former names that have given data to a field, each followed by a space and that field's name.
	Renamed []string
	// skipped has the IDs of the fields that were not read. untagged has those that were read into a field without
	// former names, with its structs.
	skipped  map[uint32]bool
	untagged map[uint32][]*Type
}

// Follows reports whether the data that an earlier version's Renamed describes still reaches its field. It does not if
// the former name was skipped, or if a second field has taken it.
func (n *Names) Follows(renamed string) bool {
	if slices.Contains(n.Renamed, renamed) {
		return true
	}

	former, current, _ := strings.Cut(renamed, " ")
	id, currentID := hash(SnakeCase(former)), hash(SnakeCase(current))
	isCurrent := func(f field) bool { return f.id != id && (f.id == currentID || slices.Contains(f.former, current)) }
	hasCurrent := func(c *Type) bool { return slices.ContainsFunc(c.fields, isCurrent) }
	return !n.skipped[id] && !slices.ContainsFunc(n.untagged[id], hasCurrent)
}

// DecodeStored is like Decode, for a message that was written for an earlier version of the types. It also reads a
// field under a former name in its tag.
func DecodeStored(message []byte, types []*Type) ([]reflect.Value, *Names, error) {
	names := &Names{skipped: map[uint32]bool{}, untagged: map[uint32][]*Type{}}
	values, err := decodeNew(message, types, names)
	return values, names, err
}

// storedField reads or skips a field of the record t for the struct v.
func (r *reader) storedField(c *Type, v reflect.Value, t wireType, sent wireField) {
	for _, f := range c.fields {
		former := f.formerNameIn(t)
		if f.id != sent.id && (former == "" || hash(SnakeCase(former)) != sent.id) {
			continue
		}

		r.field(f, v, sent)
		if f.former == nil && !slices.Contains(r.names.untagged[sent.id], c) {
			r.names.untagged[sent.id] = append(r.names.untagged[sent.id], c)
		}
		if former != "" && holdsData(v.Field(f.index)) {
			r.names.noteRenamed(former + " " + c.typ.Field(f.index).Name)
		}
		return
	}

	r.names.skipped[sent.id] = true
	r.skip(sent.ref)
}

func (n *Names) noteRenamed(renamed string) {
	if !slices.Contains(n.Renamed, renamed) {
		n.Renamed = append(n.Renamed, renamed)
	}
}

// formerNameIn returns the first former name of f that a record has. It returns "" if the record has the current one.
func (f field) formerNameIn(record wireType) string {
	has := func(id uint32) bool {
		return slices.ContainsFunc(record.fields, func(sent wireField) bool { return sent.id == id })
	}
	for _, name := range f.former {
		if !has(f.id) && has(hash(SnakeCase(name))) {
			return name
		}
	}
	return ""
}

// holdsData reports whether v is neither zero nor empty. Candid has no nil slice or map.
func holdsData(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() > 0
	}
	return !v.IsZero()
}
