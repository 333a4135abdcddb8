package plainjson

import (
	"bytes"
	"encoding"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"unsafe"

	"github.com/lockstep-raft/lockstep/client/exactjson"
)

// Strict is the definition of reading. An unknown field is most likely a typo, whose value would be lost.
var Strict = exactjson.Decoder{DisallowUnknownFields: true}

// withMethods reads a value that has marshaling methods. It calls an unmarshaler itself if the text is compact.
func (r *reader) withMethods(p *Plan, at unsafe.Pointer) bool {
	start := r.next
	switch value := p.pointer(at).(type) { // in encoding/json's order of preference
	case json.UnmarshalerFrom:
	case json.Unmarshaler:
		if r.compact(0) {
			r.calls++
			return value.UnmarshalJSON(asBytes(r.text[start:r.next])) == nil
		}
	case encoding.TextUnmarshaler:
		if r.skip('"') && r.plainRest() {
			r.calls++
			return value.UnmarshalText(asBytes(r.text[start+1:r.next-1])) == nil
		}
	}

	r.next = start
	return r.unknown(p, at)
}

// unknown leaves a part to exactjson.
func (r *reader) unknown(p *Plan, at unsafe.Pointer) bool {
	start := r.next
	if !r.compact(0) {
		d := jsontext.NewDecoder(bytes.NewBuffer(asBytes(r.text[start:])), jsonv1.DefaultOptionsV1())
		if d.SkipValue() != nil {
			return false
		}
		r.next = start + int(d.InputOffset())
	}

	r.calls++
	return Strict.Unmarshal(asBytes(r.text[start:r.next]), p.pointer(at)) == nil
}

// content reads a value other than null into an empty interface.
func (r *reader) content(p *Plan, at unsafe.Pointer, depth int) bool {
	held := (*any)(at)
	switch r.peek() {
	case '"':
		var s string
		ok := r.string(&s)
		*held = s
		return ok
	case 't', 'f':
		*held = r.peek() == 't'
		return r.literal("true") || r.literal("false")
	case '[':
		var list []any
		ok := r.value(p.list, unsafe.Pointer(&list), depth)
		*held = list
		return ok
	case '{':
		var object map[string]any
		ok := r.value(p.object, unsafe.Pointer(&object), depth)
		*held = object
		return ok
	}

	start := r.next
	f, ok := r.float(64)
	*held = f
	return ok && !exactjson.IsRounded(asBytes(r.text[start:r.next]))
}
