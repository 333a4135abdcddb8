package jsoncall

import (
	"encoding/json"
	"errors"
	"reflect"
)

// Messages converts a protobuf message, or a pointer, slice or map of messages.
type Messages interface {
	// Unmarshal sets v, which is zero.
	Unmarshal(text []byte, v reflect.Value) error
	Marshal(v reflect.Value) ([]byte, error)
}

// maxNesting ends the search for a message in a type that contains itself. A message that lies deeper is left to
// encoding/json.
const maxNesting = 8

// isMessage reports whether c.Messages converts t: it is a message, or holds messages and has no JSON form of its own.
func (c *Codec) isMessage(t reflect.Type) bool {
	for i := 0; c.Messages != nil && i < maxNesting; i++ {
		switch k := t.Kind(); {
		case k == reflect.Struct:
			// Unlike the method set, the first field tells a message from a struct that embeds one. Messages of
			// generators that omit this field are left to encoding/json.
			return t.NumField() > 0 && t.Field(0).Type.Name() == "MessageState" &&
				t.Field(0).Type.PkgPath() == "google.golang.org/protobuf/internal/impl"
		case k != reflect.Pointer && k != reflect.Slice && k != reflect.Map, hasOwnForm(t):
			return false
		}
		t = t.Elem()
	}
	return false
}

func hasOwnForm(t reflect.Type) bool {
	return hasUnmarshaler(t) || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]())
}

// NoProtojson is the Messages of a program whose vendor directory lacks protojson. It refuses messages, to which
// encoding/json would silently give another form.
type NoProtojson struct{}

var errNoProtojson = errors.New(`a protobuf message needs protojson, which the vendor directory lacks: add ` +
	`import _ "google.golang.org/protobuf/encoding/protojson", run go mod vendor, and build again`)

// Unmarshal fails.
func (NoProtojson) Unmarshal([]byte, reflect.Value) error { return errNoProtojson }

// Marshal fails.
func (NoProtojson) Marshal(reflect.Value) ([]byte, error) { return nil, errNoProtojson }
