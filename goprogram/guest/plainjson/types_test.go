package plainjson_test

import (
	"encoding/json"
	"errors"
	"math/big"
	"net/netip"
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
	Base   base
	tagged struct {
		Base `json:"b"`
	}
	dated       struct{ time.Time }
	timePointer *time.Time

	unmarshaler     struct{ Text string }
	marshaler       int
	textUnmarshaler string
	textMarshaler   uint8
	appender        int
	zeroer          int
	word            string
	doubled         int
	job             struct {
		Retries doubled `json:",omitempty"`
		Name    word
		Due     time.Time
		Raw     json.RawMessage `json:",omitempty"`
		Next    *jobs
	}
	jobs []job
)

// methodCalls counts the calls of unmarshalers.
var methodCalls int

func (u *unmarshaler) UnmarshalJSON(text []byte) error {
	methodCalls++
	u.Text = string(text)
	if len(text)%5 == 0 {
		return errors.New("refused")
	}
	return nil
}

func (*marshaler) MarshalJSON() ([]byte, error)      { return []byte("7"), nil }
func (*textUnmarshaler) UnmarshalText([]byte) error  { methodCalls++; return nil }
func (textMarshaler) MarshalText() ([]byte, error)   { return []byte("t"), nil }
func (appender) AppendText(b []byte) ([]byte, error) { return append(b, 'a'), nil }
func (z zeroer) IsZero() bool                        { return z%2 != 0 }

func (w word) MarshalText() ([]byte, error)     { return []byte(w), nil }
func (w *word) UnmarshalText(text []byte) error { *w = word(text); return nil }

// UnmarshalJSON changes the numbers from 10 on.
func (d *doubled) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, (*int)(d))
	if *d >= 10 {
		*d *= 2
	}
	return err
}

// UnmarshalJSON sets a default.
func (j *job) UnmarshalJSON(text []byte) error {
	type plain job
	j.Retries = 3
	return json.Unmarshal(text, (*plain)(j))
}

func (j *jobs) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, (*[]job)(j)) }

// keyTypes lacks time.Time, since reflect.DeepEqual compares such keys by the addresses of their zones.
var keyTypes = typesOf("", "", "", id(""), int8(0), uint64(0), false, 0.0, word(""), doubled(0), marshaler(0),
	textUnmarshaler(""), textMarshaler(0), appender(0), json.Number(""), netip.Addr{})

// unusualTypes have rules of their own in some version of encoding/json.
var unusualTypes = append(typesOf(shadower{}, tagged{}, struct{ *base }{}, dated{}, timePointer(nil), unmarshaler{},
	marshaler(0), textUnmarshaler(""), textMarshaler(0), appender(0), zeroer(0), json.Number(""), json.RawMessage{},
	big.Int{}, word(""), doubled(0), job{}, jobs{}, netip.Addr{}, 1i),
	reflect.TypeFor[any](), reflect.TypeFor[any](), reflect.TypeFor[interface{ IsZero() bool }]())

func typesOf(values ...any) (types []reflect.Type) {
	for _, v := range values {
		types = append(types, reflect.TypeOf(v))
	}
	return types
}
