package storedarg

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/fnv"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/lockstep-raft/lockstep/client/exactjson"
	"github.com/lockstep-raft/lockstep/goprogram/guest/rename"
)

// Adapt returns the JSON array arg for parameters of the given types. read has a rename.InArgument for each member that
// a field reads. follows reports whether the member in such an entry of an earlier version still reaches its field, or
// that field is gone.
func Adapt(arg []byte, types []reflect.Type) (adapted []byte, read []string, follows func(entry string) bool) {
	a := &adapter{places: map[uint64]place{}}
	var values [][]byte
	sent := split(arg)
	for i, t := range types {
		switch {
		case i < len(sent):
			values = append(values, a.value(sent[i].value, t, strconv.Itoa(i)))
		case t.Kind() == reflect.Pointer:
			values = append(values, []byte("null"))
		}
	}
	return join("[]", values), a.read, a.follows
}

type field = exactjson.Field

type adapter struct {
	read []string
	// places has each member of a struct, by the hash of its path.
	places map[uint64]place
}

// place describes a member of a struct.
type place struct {
	fields []field
	// reader is the index of the field that reads it, or -1.
	reader int
	// unfilled has the names of the embedded structs, and of the fields of the structs that no member fills. A field that
	// has moved to one of those is not gone, but its member no longer reaches it.
	unfilled []string
	// isFlattened is set if the member is an object whose own members now belong to the struct itself.
	isFlattened bool
}

func (a *adapter) follows(entry string) bool {
	r := rename.ParseInArgument(entry)
	p := a.places[r.Place]
	heir := slices.IndexFunc(p.fields, func(f field) bool { return slices.Contains(rename.Former(f.Tag), r.Current) })
	if heir < 0 {
		heir = slices.IndexFunc(p.fields, func(f field) bool { return f.Name == r.Current })
	}
	if heir < 0 {
		return !p.isFlattened && !slices.Contains(p.unfilled, r.Current)
	}
	return heir == p.reader
}

// value adapts a value of type t. Its path has the names of the members around it, but no indexes and keys.
func (a *adapter) value(text []byte, t reflect.Type, path string) []byte {
	for t.Kind() == reflect.Pointer && t.Elem() != t {
		t = t.Elem()
	}

	isList := text[0] == '[' && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array)
	isMap := text[0] == '{' && t.Kind() == reflect.Map
	switch {
	case readsItself(t):
	case text[0] == '{' && t.Kind() == reflect.Struct:
		return a.object(text, t, path)
	case isList || isMap:
		var parts [][]byte
		for _, p := range split(text) {
			parts = append(parts, slices.Concat(p.label, a.value(p.value, t.Elem(), path)))
		}
		return join(string(text[0])+string(text[len(text)-1]), parts)
	}
	return text
}

func readsItself(t reflect.Type) bool {
	// MethodByName with a variable name would keep the linker from removing any method.
	p := reflect.PointerTo(t)
	_, isJSON := p.MethodByName("UnmarshalJSON")
	_, isStream := p.MethodByName("UnmarshalJSONFrom")
	_, isMessage := p.MethodByName("ProtoReflect")
	return isJSON || isStream || isMessage
}

func (a *adapter) object(text []byte, t reflect.Type, path string) []byte {
	fields, takesAll := exactjson.Fields(t)
	members := split(text)
	unfilled := unfilledNames(t, fields, members)

	var parts [][]byte
	for _, m := range members {
		inner := path + "." + m.name
		reader, former := readerOf(m.name, fields, members)
		p := place{fields: fields, reader: reader, unfilled: unfilled}
		p.isFlattened = reader < 0 && fillsAnotherField(m, fields, members)
		a.note(inner, p, cmp.Or(former, identifier(m.name)))

		switch {
		case former != "":
			label, _ := json.Marshal(fields[reader].JSONName) // a string always marshals
			parts = append(parts, slices.Concat(label, []byte(":"), a.value(m.value, fields[reader].Type, inner)))
		case reader >= 0:
			parts = append(parts, slices.Concat(m.label, a.value(m.value, fields[reader].Type, inner)))
		case takesAll:
			parts = append(parts, slices.Concat(m.label, m.value))
		}
	}
	return join("{}", parts)
}

// unfilledNames returns place.unfilled for the struct t.
func unfilledNames(t reflect.Type, fields []field, members []part) (names []string) {
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous || slices.Contains(strings.Split(f.Tag.Get("json"), ",")[1:], "embed") {
			names = append(names, f.Name)
		}
	}

	for i, f := range fields {
		fills := func(m part) bool {
			reader, _ := readerOf(m.name, fields, members)
			return reader == i
		}
		if inner := withoutPointer(f.Type); inner.Kind() == reflect.Struct && !slices.ContainsFunc(members, fills) {
			nested, _ := exactjson.Fields(inner)
			for _, n := range nested {
				names = append(names, n.Name)
			}
		}
	}
	return names
}

// fillsAnotherField reports whether m is an object with a member for one of the fields that its siblings leave empty.
func fillsAnotherField(m part, fields []field, siblings []part) bool {
	return m.value[0] == '{' && slices.ContainsFunc(split(m.value), func(inner part) bool {
		reader, _ := readerOf(inner.name, fields, siblings)
		isGiven := slices.ContainsFunc(siblings, func(s part) bool { return strings.EqualFold(s.name, inner.name) })
		return reader >= 0 && !isGiven
	})
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// note records the member at a path. tagName is the name by which a tag would take it.
func (a *adapter) note(path string, p place, tagName string) {
	hash := fnv.New64a()
	hash.Write([]byte(path))
	id := hash.Sum64()
	if _, isKnown := a.places[id]; isKnown {
		return
	}

	a.places[id] = p
	if p.reader >= 0 {
		a.read = append(a.read, rename.InArgument{Former: tagName, Current: p.fields[p.reader].Name, Place: id}.String())
	}
}

// readerOf returns the index of the field that reads a member, or -1. former is set if it does so by that former name,
// which counts only if no member has its current one.
func readerOf(name string, fields []field, members []part) (reader int, former string) {
	if i := slices.IndexFunc(fields, func(f field) bool { return f.JSONName == name }); i >= 0 {
		return i, ""
	}
	if i := slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.JSONName, name) }); i >= 0 {
		return i, ""
	}

	isName := func(former string) bool { return strings.EqualFold(identifier(former), identifier(name)) }
	for i, f := range fields {
		isGiven := slices.ContainsFunc(members, func(m part) bool { return strings.EqualFold(m.name, f.JSONName) })
		names := rename.Former(f.Tag)
		if at := slices.IndexFunc(names, isName); at >= 0 && !isGiven {
			return i, names[at]
		}
	}
	return -1, ""
}

// identifier returns the letters and digits of a name, so that MaxSize is a former name of max_size.
func identifier(name string) string {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(name, isOther), "")
}

// part is an element of an array, or a member of an object.
type part struct {
	name string
	// label is a member's name as it was sent, with the colon.
	label []byte
	value []byte
}

// split returns the parts of an array or object. The text is valid, since an earlier version has decoded it.
func split(text []byte) (parts []part) {
	d := json.NewDecoder(bytes.NewReader(text))
	open, _ := d.Token()
	for d.More() {
		var p part
		if open == json.Delim('{') {
			start := d.InputOffset()
			name, _ := d.Token()
			p.name, _ = name.(string)
			p.label = slices.Concat(bytes.TrimLeft(text[start:d.InputOffset()], ", \t\r\n"), []byte(":"))
		}
		if d.Decode((*json.RawMessage)(&p.value)) != nil {
			break
		}
		parts = append(parts, p)
	}
	return parts
}

func join(brackets string, parts [][]byte) []byte {
	return slices.Concat([]byte(brackets[:1]), bytes.Join(parts, []byte(",")), []byte(brackets[1:]))
}
