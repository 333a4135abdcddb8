package codec

import (
	"reflect"
	"slices"
)

// Names says how DecodeStored has treated the names in a message.
type Names struct {
	// Former has the former names that have given data to a field.
	Former []string
	// These have the IDs of the fields that were skipped, and of those that were read into a field with former names.
	skipped, tagged map[uint32]bool
}

// Follows reports whether the message's field for this Go name was read into a field with former names, and skipped in
// no struct. The name may be that field's own, if a rename was undone.
func (n *Names) Follows(name string) bool {
	id := hash(SnakeCase(name))
	return n.tagged[id] && !n.skipped[id]
}

// DecodeStored is like Decode, for a message that was written for an earlier version of the types. It also reads a
// field under a former name in its tag.
func DecodeStored(message []byte, types []*Type) ([]reflect.Value, *Names, error) {
	names := &Names{skipped: map[uint32]bool{}, tagged: map[uint32]bool{}}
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
		if f.former != nil {
			r.names.tagged[sent.id] = true
		}
		if former != "" && holdsData(v.Field(f.index)) && !slices.Contains(r.names.Former, former) {
			r.names.Former = append(r.names.Former, former)
		}
		return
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
