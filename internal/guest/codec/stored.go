package codec

import (
	"reflect"
	"slices"
)

// Names says how DecodeStored has treated the fields of a message that no struct has under their names.
type Names struct {
	// Former has the former names that have given data to a field.
	Former  []string
	skipped map[uint32]bool
}

// IsSkipped reports whether the message has a field for this Go name that was not read.
func (n *Names) IsSkipped(name string) bool { return n.skipped[hash(SnakeCase(name))] }

// DecodeStored is like Decode, for a message that was written for an earlier version of the types. It also reads a
// field under a former name in its tag.
func DecodeStored(message []byte, types []*Type) ([]reflect.Value, *Names, error) {
	names := &Names{}
	values, err := decodeNew(message, types, names)
	return values, names, err
}

// formerField reads or skips a field of the record t whose name the struct v lacks.
func (r *reader) formerField(c *Type, v reflect.Value, t wireType, sent wireField) {
	for _, f := range c.fields {
		name := f.formerNameIn(t)
		if name == "" || hash(SnakeCase(name)) != sent.id || r.isAbsent(sent.ref) {
			continue
		}

		r.value(f.typ, v.Field(f.index), sent.ref)
		if holdsData(v.Field(f.index)) && !slices.Contains(r.names.Former, name) {
			r.names.Former = append(r.names.Former, name)
		}
		return
	}

	if r.names.skipped == nil {
		r.names.skipped = map[uint32]bool{}
	}
	r.names.skipped[sent.id] = true
	r.skip(sent.ref)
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
