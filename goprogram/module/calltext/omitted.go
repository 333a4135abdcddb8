package calltext

import (
	"encoding/binary"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// This file rewrites the arguments of a Go package's methods so that their empty slices and maps are nil, and
// back.
//
// Candid has no nil vector, but a field that a message lacks keeps its zero value (see package codec). So [OmitEmpty]
// takes fields out of the message's record types, and [RestoreOmitted] puts them back. A whole argument, an element of
// a list and the value of a map cannot be omitted.

// IsOmitted reports whether r stands for a field that its record lacks.
func IsOmitted(r candid.Raw) bool {
	t, _ := r.Encoded()
	return t == nil
}

// recordField identifies a field of one of a message's record types.
type recordField struct {
	record *candid.Type
	index  int
}

// OmitEmpty returns a message without the vectors that are empty in all records of their type. It returns nil if there
// is no such field, or if the message is invalid.
func OmitEmpty(message []byte) []byte {
	parts, err := candid.Parts(nil, message)
	if err != nil {
		return nil
	}

	fields, isEmpty := vectorFields(message, parts)
	if !slices.ContainsFunc(fields, func(f recordField) bool { return isEmpty[f] }) {
		return nil
	}

	var values []byte
	var types []*candid.Type
	copies, copied := map[*candid.Type]*candid.Type{}, parts[0].Start
	for i, p := range parts {
		if p.Parent < 0 {
			types = append(types, typeWithout(p.Type, isEmpty, copies))
		} else if isEmpty[fields[i]] {
			values, copied = append(values, message[copied:p.Start]...), p.End
		}
	}
	return slices.Concat(candid.Header(types), values, message[copied:])
}

// vectorFields returns, for each part that is a vector in a record, its field. isEmpty has the fields whose values are
// all empty.
func vectorFields(message []byte, parts []candid.Part) (fields []recordField, isEmpty map[recordField]bool) {
	fields, isEmpty = make([]recordField, len(parts)), map[recordField]bool{}
	children := make([]int, len(parts))
	for i, p := range parts {
		if p.Parent < 0 {
			continue
		}
		f := recordField{parts[p.Parent].Type, children[p.Parent]}
		children[p.Parent]++

		// The entry of a map is a tuple, and must have both of its fields.
		if p.Type.Kind != candid.Vec || f.record.Kind != candid.Record || f.record.Fields[0].ID == 0 {
			continue
		}
		sofar, seen := isEmpty[f]
		fields[i], isEmpty[f] = f, (sofar || !seen) && message[p.Start] == 0
	}
	return fields, isEmpty
}

// typeWithout returns a copy of t that lacks some fields. copies has the types that were copied, since t may be
// recursive.
func typeWithout(t *candid.Type, lacks map[recordField]bool, copies map[*candid.Type]*candid.Type) *candid.Type {
	if t == nil || t.Elem == nil && t.Fields == nil {
		return t
	}
	if c := copies[t]; c != nil {
		return c
	}

	c := &candid.Type{Kind: t.Kind}
	copies[t] = c
	c.Elem = typeWithout(t.Elem, lacks, copies)
	for i, f := range t.Fields {
		if !lacks[recordField{t, i}] {
			c.Fields = append(c.Fields, candid.Field{ID: f.ID, Type: typeWithout(f.Type, lacks, copies)})
		}
	}
	return c
}

// RestoreOmitted returns a message of the declared types, with an empty vector for each that the message omits. It
// returns nil if the message omits none, or differs from the types in another way.
func RestoreOmitted(message []byte, declared []*candid.Type) []byte {
	args, err := candid.Args(message)
	if err != nil || len(args) != len(declared) {
		return nil
	}

	r := omissionRestorer{out: candid.Header(declared), most: len(message)}
	for i, arg := range args {
		if !r.value(arg, declared[i]) {
			return nil
		}
	}
	if !r.restored {
		return nil
	}
	return r.out
}

type omissionRestorer struct {
	out []byte
	// most limits the length of a vector.
	most     int
	restored bool
}

// value appends v as a value of type t, and reports whether it is one.
func (r *omissionRestorer) value(v candid.Raw, t *candid.Type) bool {
	t = t.Resolved()
	sent, encoded := v.Encoded()
	switch {
	case sent == nil && t.Kind == candid.Vec:
		r.out, r.restored = append(r.out, 0), true
		return true
	case sent == nil || sent.Kind != t.Kind:
		return false
	case t.Kind == candid.Record:
		return len(sent.Fields) <= len(t.Fields) && !slices.ContainsFunc(t.Fields, func(f candid.Field) bool {
			item, err := v.Item(f.ID)
			return err != nil || !r.value(item, f.Type)
		})
	case t.Kind == candid.Variant:
		id, inner, err := v.Case()
		i := slices.IndexFunc(t.Fields, func(f candid.Field) bool { return f.ID == id })
		if err != nil || i < 0 {
			return false
		}
		r.out = binary.AppendUvarint(r.out, uint64(i))
		return r.value(inner, t.Fields[i].Type)
	case t.Kind == candid.Opt:
		inner, some, err := v.Opt()
		r.out = append(r.out, encoded[0])
		return err == nil && (!some || r.value(inner, t.Elem))
	case t.Kind == candid.Vec && (sent.Elem.Kind != candid.Nat8 || t.Elem.Resolved().Kind != candid.Nat8):
		items, err := v.Vec(r.most)
		r.out = binary.AppendUvarint(r.out, uint64(len(items)))
		return err == nil && !slices.ContainsFunc(items, func(item candid.Raw) bool { return !r.value(item, t.Elem) })
	}

	r.out = append(r.out, encoded...)
	return true
}
