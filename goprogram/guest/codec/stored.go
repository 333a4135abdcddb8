package codec

import (
	"reflect"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// Names says how DecodeStored has treated the names in a message. Several structs may have one name, so it knows a
// field by its place: a hash of the argument's index and the IDs of the fields and cases that lead to it in the
// message.
type Names struct {
	// Renamed has the text of each rename.InArgument.
	Renamed []string
	// place is that of the value that is being read.
	place uint64
	// skipped has the places that were not read. ownName has those that a field has read by its own name, with its
	// struct.
	skipped map[uint64]bool
	ownName map[uint64]*Type
}

// Follows reports whether the data that an earlier version's Renamed describes still reaches its field. It does not if
// the former name was skipped, or if a second field has it as its own name.
func (n *Names) Follows(renamed string) bool {
	r := rename.ParseInArgument(renamed)
	taker := n.ownName[r.Place]
	if taker == nil {
		return !n.skipped[r.Place]
	}

	// A field has the former name. That undoes the rename, unless the renamed field is still there by some name.
	id, currentID := hash(SnakeCase(r.Former)), hash(SnakeCase(r.Current))
	return !slices.ContainsFunc(taker.fields, func(f field) bool {
		return f.id != id && (f.id == currentID || slices.Contains(f.former, r.Current))
	})
}

// DecodeStored is like Decode, for a message that was written for an earlier version of the types. It also reads a
// field under a former name in its tag.
func DecodeStored(message []byte, types []*Type) ([]reflect.Value, *Names, error) {
	names := &Names{skipped: map[uint64]bool{}, ownName: map[uint64]*Type{}}
	values, err := decodeNew(message, types, names)
	return values, names, err
}

// enter moves the place to a part of the current value, until leave is called.
func (n *Names) enter(id uint32) (leave func()) {
	const prime = 1099511628211 // of the hash FNV
	outer := n.place
	n.place = (outer+1)*prime ^ uint64(id)
	return func() { n.place = outer }
}

// part reads a key or a value of a map, or a case of a variant.
func (r *reader) part(c *Type, v reflect.Value, sent wireField) {
	if r.names != nil {
		defer r.names.enter(sent.id)()
	}
	r.value(c, v, sent.ref)
}

// storedField reads or skips a field of the record t for the struct v.
func (r *reader) storedField(c *Type, v reflect.Value, t wireType, sent wireField) {
	n := r.names
	defer n.enter(sent.id)()

	for _, f := range c.fields {
		former := f.formerNameIn(t)
		if f.id != sent.id && (former == "" || hash(SnakeCase(former)) != sent.id) {
			continue
		}

		r.field(f, v, sent)
		if former == "" {
			n.ownName[n.place] = c
		}
		if former != "" && holdsData(v.Field(f.index)) {
			n.noteRenamed(former, c.typ.Field(f.index).Name)
		}
		return
	}

	n.skipped[n.place] = true
	r.skip(sent.ref)
}

func (n *Names) noteRenamed(former, current string) {
	entry := rename.InArgument{Former: former, Current: current, Place: n.place}.String()
	if !slices.Contains(n.Renamed, entry) {
		n.Renamed = append(n.Renamed, entry)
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
