package plainjson_test

import (
	"encoding/json"
	"errors"
	"math/big"
	"reflect"
	"time"
)

type (
	id    string
	level uint8
	blob  []byte
	lists []lists
	tree  struct {
		Name     id `json:"name,omitempty"`
		Next     *tree
		Children []tree `json:"children"`
		private  int
	}
	base     struct{ A, Rev int16 }
	embedder struct {
		First bool
		base
		Last string
	}
)

// ordinaryTypes are converted by plainjson.
var ordinaryTypes = typesOf(false, "", "", "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0),
	uint32(0), uint64(0), uintptr(0), float32(0), 0.0, []byte{}, time.Time{}, time.Second, id(""), level(0), blob{},
	lists{}, tree{private: 1}, embedder{}, struct{}{})

type (
	shadower struct {
		base
		A string
	}
	tagged struct {
		base `json:"b"`
	}
	dated       struct{ time.Time }
	timePointer *time.Time

	unmarshaler     struct{ Text string }
	marshaler       int
	textUnmarshaler string
	textMarshaler   uint8
	appender        int
	zeroer          int
)

// methodCalls counts the calls of marshalers and unmarshalers.
var methodCalls int

func (u *unmarshaler) UnmarshalJSON(text []byte) error {
	methodCalls++
	u.Text = string(text)
	if len(text)%5 == 0 {
		return errors.New("refused")
	}
	return nil
}

func (*marshaler) MarshalJSON() ([]byte, error)      { methodCalls++; return []byte("7"), nil }
func (*textUnmarshaler) UnmarshalText([]byte) error  { methodCalls++; return nil }
func (textMarshaler) MarshalText() ([]byte, error)   { methodCalls++; return []byte("t"), nil }
func (appender) AppendText(b []byte) ([]byte, error) { return append(b, 'a'), nil }
func (z zeroer) IsZero() bool                        { return z%2 != 0 }

// unusualTypes have rules of their own in some version of encoding/json.
var unusualTypes = append(typesOf(shadower{}, tagged{}, struct{ *base }{}, dated{}, timePointer(nil), unmarshaler{},
	marshaler(0), textUnmarshaler(""), textMarshaler(0), appender(0), zeroer(0), json.Number(""), json.RawMessage{},
	big.Int{}, map[string]int{}, 1i), reflect.TypeFor[any]())

func typesOf(values ...any) (types []reflect.Type) {
	for _, v := range values {
		types = append(types, reflect.TypeOf(v))
	}
	return types
}
