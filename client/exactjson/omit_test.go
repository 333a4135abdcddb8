package exactjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strings"
	"testing"
	"time"
)

// level has no text for its zero value, as is usual for an enumeration.
type level int

func (l level) MarshalText() ([]byte, error) {
	if l == 0 {
		return nil, errors.New("invalid level")
	}
	return []byte("high"), nil
}

// amount has a marshaler that encoding/json skips in a map. It panics on the zero value.
type amount struct{ cents *int }

func (a *amount) MarshalJSON() ([]byte, error) { return json.Marshal(*a.cents) }

// unsetIfNegative is written if it is 0.
type unsetIfNegative int

func (u unsetIfNegative) IsZero() bool { return u < 0 }

// unsetIfOne has its method on the pointer.
type unsetIfOne int

func (u *unsetIfOne) IsZero() bool { return *u == 1 }

type phase complex128

func (phase) MarshalText() ([]byte, error) { return nil, nil }

// Marshal must neither fail on an omitted field, nor sort the members because of it.
func TestOmittedFieldsHaveNoEffect(t *testing.T) {
	type task[T any] struct {
		Name  string
		Done  bool
		Value T `json:",omitzero"`
	}
	type taskWithLevel struct {
		Name  string
		Done  bool
		Level level `json:",omitempty"`
	}

	const name = "\ufffd" // starts the walk
	for _, value := range []any{
		task[level]{Name: name},
		taskWithLevel{Name: name},
		task[struct{ Level level }]{Name: name},
		task[[2]level]{Name: name},
		task[time.Time]{Name: name, Value: time.Time{}.In(localMeanTime)},
		map[string]task[amount]{"a": {}}, // here the type starts the walk
		struct {
			*inner // its fields are omitted, since it is nil
			Label  string
		}{Label: name},
	} {
		want, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := Marshal(pointerToCopy(value)); string(text) != string(want) {
			t.Errorf("%#v is written as %s (%v), want %s", value, text, err, want)
		}
	}
}

// structWith returns an addressable struct whose only field has the given value and tag.
func structWith(v reflect.Value, tag string) reflect.Value {
	field := reflect.StructField{Name: "F", Type: v.Type(), Tag: reflect.StructTag(tag)}
	holder := reflect.New(reflect.StructOf([]reflect.StructField{field})).Elem()
	holder.Field(0).Set(v)
	return holder
}

// A field that is wrongly taken for omitted would lose its correction, without an error.
func TestOmissionAgreesWithEncodingJSON(t *testing.T) {
	var nilTime *time.Time
	for _, pointer := range []any{
		new(false), new(true), new(0), new(uint8(1)), new(0.0), new(math.Copysign(0, -1)), new(phase(0)),
		new(""), new("a"), new([]int(nil)), new([]int{}), new([]int{0}), new([0]int{}), new([1]int{}), new([1]int{1}),
		new(map[int]int(nil)), new(map[int]int{}), new(map[int]int{0: 0}), new(struct{}{}), new(inner{Name: "a"}),
		new(any(nil)), new(any(0)), new(any(nilTime)), new(any(time.Time{})), new((*int)(nil)), new(new(0)),

		new(time.Time{}.In(localMeanTime)), new(time.Unix(0, 0)), new(nilTime), new(&time.Time{}), new(&nilTime),
		new(unsetIfNegative(0)), new(unsetIfNegative(-1)), new(unsetIfOne(0)), new(unsetIfOne(1)),
		new(zeroReporter(nil)), new(zeroReporter(nilTime)), new(zeroReporter(&time.Time{})),
		new(zeroReporter(unsetIfNegative(0))), new(zeroReporter(unsetIfNegative(-1))),
	} {
		value := reflect.ValueOf(pointer).Elem()
		for _, tag := range []string{
			``, `json:",omitempty"`, `json:",omitzero"`, `json:"f,omitempty,omitzero"`,
			`json:"omitempty"`, `json:"omitzero"`, // names, not options
		} {
			holder := structWith(value, tag)
			text, err := json.Marshal(holder.Interface())
			if err != nil {
				t.Fatal(err)
			}

			withoutAddress := reflect.ValueOf(holder.Interface())
			for _, v := range []reflect.Value{holder, withoutAddress} {
				if got := shapeOf(v.Type()).fields[0].isOmitted(v.Field(0)); got != (string(text) == "{}") {
					t.Errorf("%#v is written as %s, but isOmitted returns %v", v, text, got)
				}
			}
		}
	}
}

// color is a string whose text equals it.
type color string

func (c color) MarshalText() ([]byte, error) { return []byte(c), nil }

func (c *color) UnmarshalText(text []byte) error {
	*c = color(text)
	return nil
}

// unixTime is written without its zone.
type unixTime struct{ time.Time }

func (u unixTime) MarshalJSON() ([]byte, error) { return json.Marshal(u.Unix()) }

// inFieldWithInvalidName puts v into a struct in a map, where it has no address.
func inFieldWithInvalidName(v any, options string) any {
	holder := structWith(reflect.ValueOf(v), `json:"owner's`+options+`"`)
	return &map[string]any{"a": holder.Interface()}
}

// A field with an invalid name in its tag is written under another name, so its absence does not prove omission.
func TestFieldWithInvalidName(t *testing.T) {
	at := time.Unix(0, 0).In(localMeanTime)
	for _, options := range []string{"", ",omitempty", ",omitzero"} {
		for want, value := range map[string]any{
			`5`:                          *big.NewInt(5),
			`0`:                          unixTime{at},
			`{"red":1}`:                  map[color]int{"red": 1},
			`[{"Z":0,"A":{"red":null}}]`: []struct{ Z, A any }{{Z: unixTime{at}, A: map[color]any{"red": nil}}},
		} {
			text, err := Marshal(inFieldWithInvalidName(value, options))
			if !strings.HasSuffix(string(text), `":`+want+`}}`) {
				t.Errorf("with options %q, %s is written as %s (%v)", options, want, text, err)
			}
		}

		for _, lost := range []any{"\xff", at, map[int]big.Int{1: *big.NewInt(5)}} {
			text, err := Marshal(inFieldWithInvalidName(lost, options))
			if want := `encoding/json does not accept the name "owner's"`; !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("with options %q, %#v is written as %s (%v), want %s", options, lost, text, err, want)
			}
		}
	}
}

type optional struct{ IsSet bool }

func (o optional) IsZero() bool { return !o.IsSet }

type alert struct {
	Level level
	Text  string
}

// Reflection cannot call the methods of an unexported struct that is embedded under a name. Before Go 1.27,
// encoding/json itself panics if that struct has IsZero.
func TestUnexportedStructUnderAName(t *testing.T) {
	v := struct {
		optional `json:"o,omitzero"`
		alert    `json:"a,omitzero"`
		Label    string
	}{Label: "\ufffd"}
	if text, err := Marshal(&v); string(text) != "{\"Label\":\"\ufffd\"}" {
		t.Errorf("%#v is written as %s (%v)", v, text, err)
	}

	v.alert = alert{Level: 1, Text: "\xff"}
	if text, err := Marshal(&v); !strings.HasSuffix(fmt.Sprint(err), "is not exported: export it") {
		t.Errorf("%#v is written as %s (%v), want an error", v, text, err)
	}
}
