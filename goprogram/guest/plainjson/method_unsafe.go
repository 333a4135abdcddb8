package plainjson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"unicode/utf8"
	"unsafe"

	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// enumTexts has the texts of a type's integers, as far as they are known.
type enumTexts struct {
	plan  *Plan
	texts [100]string
}

// longText is the size from which a result is worth the memory of enumTexts.
const longText = 256

// withMethods writes a value that has marshaling methods. It leaves the value to exactjson if there is any doubt.
func (w *writer) withMethods(b []byte, p *Plan, at unsafe.Pointer, depth int) []byte {
	if p.kind == unmarshalerKind && w.isReadBack {
		return w.value(b, p.bare, at, depth)
	}

	// A long list repeats the few values of an enumeration, whose texts are too short to pay for a call and a check each.
	known := w.enumText(b, p, at)
	if known != nil && *known != "" {
		return append(b, *known...)
	}

	var longer []byte
	if p.kind == marshalerKind {
		longer = w.marshaled(b, p, at)
	} else {
		longer = w.readBack(b, p, at, depth)
	}
	if longer == nil {
		longer = w.unknown(b, p, at)
	}

	if known != nil && longer != nil {
		*known = string(longer[len(b):])
	}
	return longer
}

// enumText returns the place for the text of a value that follows b, or nil if that text is not kept.
func (w *writer) enumText(b []byte, p *Plan, at unsafe.Pointer) *string {
	if !p.isInteger || len(b) < longText {
		return nil
	}
	n := p.load(at)
	if n >= uint64(len(enumTexts{}.texts)) {
		return nil
	}

	for _, e := range w.enums {
		if e.plan == p {
			return &e.texts[n]
		}
	}
	e := &enumTexts{plan: p}
	w.enums = append(w.enums, e)
	return &e.texts[n]
}

// marshaled calls a marshaler as encoding/json does. It returns nil unless exactjson accepts the text.
func (w *writer) marshaled(b []byte, p *Plan, at unsafe.Pointer) []byte {
	var longer []byte
	pointer := p.pointer(at)
	switch value := pointer.(type) { // in encoding/json's order of preference
	case json.Marshaler:
		if text, err := value.MarshalJSON(); err == nil {
			longer = appendRaw(b, text)
		}
	case encoding.TextAppender:
		w.scratch = slices.Grow(w.scratch[:0], 64) // the result is not kept, since it may be the program's own memory
		if text, err := value.AppendText(w.scratch); err == nil {
			longer = appendText(b, text)
		}
	case encoding.TextMarshaler:
		if text, err := value.MarshalText(); err == nil {
			longer = appendText(b, text)
		}
	}

	if longer == nil || !w.exact.Accepts(pointer, p.typ, longer[len(b):]) {
		return nil
	}
	return longer
}

// readBack writes a value that has only an unmarshaler. It returns nil unless that reads a value with the same text,
// which shows that the value arrives equal, at a fraction of the cost of exactjson's round trip.
func (w *writer) readBack(b []byte, p *Plan, at unsafe.Pointer, depth int) []byte {
	w.isReadBack = true
	defer func() { w.isReadBack = false }()

	longer := w.value(b, p.bare, at, depth)
	if longer == nil || exactjson.HasInvalidStrings(longer[len(b):]) { // no unmarshaler gets such bytes
		return nil
	}
	text := longer[len(b):]

	read := reflect.New(p.typ).UnsafePointer()
	if !unmarshal(p.pointer(read), text, at) {
		return nil
	}
	if twice := w.value(longer, p.bare, read, depth); twice == nil || !bytes.Equal(twice[len(longer):], text) {
		return nil
	}
	return longer
}

// unmarshal passes a copy of text to UnmarshalJSON, or of the string at an address to UnmarshalText. It reports whether
// that has succeeded.
func unmarshal(pointer any, text []byte, at unsafe.Pointer) bool {
	defer func() { _ = recover() }() // the receiver may never call the method
	if value, readsJSON := pointer.(json.Unmarshaler); readsJSON {
		return value.UnmarshalJSON(bytes.Clone(text)) == nil
	}
	return pointer.(encoding.TextUnmarshaler).UnmarshalText([]byte(*(*string)(at))) == nil
}

// appendText appends text in quotes, or returns nil if it is not UTF-8.
func appendText(b, text []byte) []byte {
	if !utf8.Valid(text) {
		return nil
	}
	return appendString(b, asString(text))
}

// appendRaw appends the compact form of JSON, or returns nil if it is invalid.
func appendRaw(b, text []byte) []byte {
	if r := (reader{text: asString(text)}); r.compact(0) && r.next == len(text) {
		return append(b, text...)
	}

	b, err := jsontext.AppendFormat(b, text, json.DefaultOptionsV1())
	if err != nil {
		return nil
	}
	return b
}

// compact consumes a value, and reports whether it is valid, has no white space, and needs no escapes.
func (r *reader) compact(depth int) bool {
	var end byte
	switch {
	case r.skip('['):
		end = ']'
	case r.skip('{'):
		end = '}'
	case r.skip('"'):
		return r.plainRest()
	default:
		return r.literal("true") || r.literal("false") || r.literal("null") || r.number() != ""
	}

	for isFirst := true; !r.skip(end); isFirst = false {
		hasComma := isFirst || r.skip(',')
		hasName := end == ']' || (r.skip('"') && r.plainRest() && r.skip(':'))
		if !hasComma || !hasName || depth > maxDepth || !r.compact(depth+1) {
			return false
		}
	}
	return true
}

// plainRest consumes the rest of a string, and reports whether it needs no escapes.
func (r *reader) plainRest() bool {
	r.next = skipPlain(r.text, r.next)
	return r.skip('"')
}
