package exactjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// Package valuetest has the property test. These are the forms, which clients and stored calls rely on.

// tag is a string whose text differs from it.
type tag string

func (t tag) MarshalText() ([]byte, error) { return []byte("#" + t), nil }

func (t *tag) UnmarshalText(text []byte) error {
	*t = tag(strings.TrimPrefix(string(text), "#"))
	return nil
}

// request has an unmarshaler that only sets a default.
type request struct {
	Name    string
	Retries int `json:",omitempty"`
}

func (r *request) UnmarshalJSON(text []byte) error {
	type plain request
	r.Retries = 3
	return json.Unmarshal(text, (*plain)(r))
}

type lowerCase string

func (l *lowerCase) UnmarshalText(text []byte) error {
	*l = lowerCase(strings.ToLower(string(text)))
	return nil
}

type masked string

func (masked) MarshalText() ([]byte, error) { return []byte("***"), nil }

// weekday cannot be a key in its own JSON.
type weekday int

func (w weekday) MarshalJSON() ([]byte, error) { return json.Marshal([]int{int(w)}) }

type optional[T any] struct {
	value T
	isSet bool
}

func (o optional[T]) MarshalJSON() ([]byte, error) { return json.Marshal(o.value) }

func (o *optional[T]) UnmarshalJSON(text []byte) error {
	o.isSet = string(text) != "null"
	return json.Unmarshal(text, &o.value)
}

type booking struct {
	time.Time
	Guest string
}

// nullTime writes the same text as booking, and loses nothing.
type nullTime struct {
	time.Time
	Valid bool
	Note  string
}

func (n *nullTime) UnmarshalJSON(text []byte) error {
	n.Valid = string(text) != "null"
	return n.Time.UnmarshalJSON(text)
}

type login struct{ Name, Login string }

func (l *login) UnmarshalJSON(text []byte) error {
	type plain login
	defer func() { l.Login = strings.ToLower(l.Login) }()
	return json.Unmarshal(text, (*plain)(l))
}

type order struct {
	Name     string
	Customer inner `json:",embed"`
}

type item struct {
	Owner  string
	Labels map[string]string `json:",embed"`
}

// note writes its body twice, and keeps data that it does not write.
type note struct {
	body  string
	stale []byte
}

func (n note) MarshalJSON() ([]byte, error) { return json.Marshal([]string{n.body, n.body}) }

func (n *note) UnmarshalJSON(text []byte) error {
	var both [2]string
	err := json.Unmarshal(text, &both)
	n.body = both[0]
	return err
}

type stamp struct {
	time.Time
	Note string `json:"-"`
}

// period leaves its fields to encoding/json.
type period struct {
	From time.Time
	To   *time.Time
}

func (p period) MarshalJSON() ([]byte, error) { return json.Marshal([]any{p.From, p.To}) }

func (p *period) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[]any{&p.From, &p.To})
}

// labeled writes a string that can equal its time.
type labeled struct {
	At    time.Time
	Label string
}

func (l labeled) MarshalJSON() ([]byte, error) { return json.Marshal([]any{l.At, l.Label}) }

type instant time.Time

func (i instant) MarshalJSON() ([]byte, error) { return time.Time(i).MarshalJSON() }

func (i *instant) UnmarshalJSON(text []byte) error { return (*time.Time)(i).UnmarshalJSON(text) }

type set map[inner]bool

func (s set) MarshalJSON() ([]byte, error) { return json.Marshal(slices.Collect(maps.Keys(s))) }

func (s *set) UnmarshalJSON(text []byte) error {
	var list []inner
	err := json.Unmarshal(text, &list)
	*s = set{}
	for _, member := range list {
		(*s)[member] = true
	}
	return err
}

// nested returns v in n lists.
func nested(v any, n int) any {
	for range n {
		v = []any{v}
	}
	return v
}

type inner struct{ Name, Hidden string }

type outer struct {
	inner
	Hidden string
	Up     *outer `json:"-"`
}

var localMeanTime = time.FixedZone("LMT", -17762)

func pointerToCopy(v any) any { return pointerTo(reflect.ValueOf(v)) }

func TestForms(t *testing.T) {
	cyclic := &outer{Name: "\xff", Hidden: "a"}
	cyclic.Up = cyclic

	for _, c := range []struct {
		value   any
		want    string
		differs bool // after the way back, for reflect.DeepEqual
	}{
		{value: "<é\ufffd", want: "\"\\u003cé\ufffd\""},
		{value: "a\xff\"\ufffd\n\\udc80", want: `"a\udcff\"` + "\ufffd" + `\n\\udc80"`},
		{value: map[string]int{"k\xff": 1, "k\xfe": 2}, want: `{"k\udcfe":2,"k\udcff":1}`},
		{value: []any{"\x80", map[string]any{"\x81": true}}, want: `["\udc80",{"\udc81":true}]`},
		{value: map[int]string{1: "\xff"}, want: `{"1":"\udcff"}`},
		{value: []string{"a", "\xff"}, want: `["a","\udcff"]`},
		{value: map[int][1]big.Int{-1: {*big.NewInt(7)}}, want: `{"-1":[7]}`},
		{value: map[tag]int{"a": 1}, want: `{"#a":1}`},
		{value: map[tag]tag{"a": "\ufffd"}, want: "{\"#a\":\"#\ufffd\"}"},
		{value: json.RawMessage(`"\udcff\ufffd"`), want: `"\udcff\ufffd"`},
		{value: time.Time{}.In(localMeanTime), want: `"0001-01-01T00:00:00Z"`, differs: true},
		{value: stamp{Time: time.Time{}.In(localMeanTime)}, want: `"0001-01-01T00:00:00Z"`, differs: true},
		{value: note{body: "\ufffd", stale: []byte("\xff")}, want: "[\"\ufffd\",\"\ufffd\"]", differs: true},
		{value: nested("\xff", 500), want: strings.Repeat("[", 500) + `"\udcff"` + strings.Repeat("]", 500)},
		{value: nested("\ufffd", 500), want: strings.Repeat("[", 500) + "\"\ufffd\"" + strings.Repeat("]", 500)},
		{value: period{From: time.Unix(0, 0).In(localMeanTime), To: new(time.Unix(1, 0).In(localMeanTime))},
			want: `["1970-01-01T00:00:00Z","1970-01-01T00:00:01Z"]`, differs: true},
		{value: instant(time.Unix(0, 0).In(localMeanTime)), want: `"1970-01-01T00:00:00Z"`, differs: true},
		{value: json.RawMessage("[ \"\xff\"]"), want: "[\"\xff\"]", differs: true},
		{value: cyclic, want: `{"Name":"\udcff","Hidden":"a"}`, differs: true},
		{value: "\ufdd00\ufdd1ff\xff", want: "\"\ufdd00\ufdd1ff\\udcff\""}, // has the first marker
		{value: []any{1.2345e19, 1e15, 1e21}, want: `[1.2345e+19,1000000000000000,1e+21]`},
		{value: []any{int64(1) << 60}, want: `[1152921504606846976]`, differs: true},

		// On a key, methods for JSON have no effect, nor has a string's MarshalText without UnmarshalText.
		{value: map[weekday]int{1: 2}, want: `{"1":2}`},
		{value: []any{map[weekday]int{1: 2}}, want: `[{"1":2}]`, differs: true},
		{value: []any{map[any]int{weekday(1): 2, masked("a"): 3}}, want: `[{"1":2,"a":3}]`, differs: true},
		{value: map[masked]int{"a": 1}, want: `{"a":1}`},

		// These are the nearest correct values to those of TestRefusals.
		{value: &[]int{}, want: `[]`},
		{value: item{Owner: "a", Labels: map[string]string{"color": "b"}}, want: `{"Owner":"a","color":"b"}`},
		{value: booking{Time: time.Unix(0, 0).UTC()}, want: `"1970-01-01T00:00:00Z"`},
		{value: []request{{Name: "a"}, {Name: "a"}}, want: `[{"Name":"a"},{"Name":"a"}]`, differs: true},
		{value: nullTime{Time: time.Unix(0, 0).UTC(), Valid: true}, want: `"1970-01-01T00:00:00Z"`},
		{value: []any{map[any]any{1: "a", "\xff": "b"}}, want: `[{"1":"a","\udcff":"b"}]`, differs: true},
		{value: lowerCase("a"), want: `"a"`},
		{value: big.NewFloat(0.1), want: `"0.1"`, differs: true},
		{value: optional[[]int]{value: []int{}, isSet: true}, want: `[]`},
		{value: optional[any]{value: "a", isSet: true}, want: `"a"`},
		{value: optional[*int]{}, want: `null`},
	} {
		text, err := Marshal(pointerToCopy(c.value))
		if string(text) != c.want {
			t.Errorf("%#v is written as %s (%v), want %s", c.value, text, err, c.want)
		}

		back := reflect.New(reflect.TypeOf(c.value))
		if err := Unmarshal(text, back.Interface()); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		if !c.differs && !reflect.DeepEqual(back.Elem().Interface(), c.value) {
			t.Errorf("%s is read as %#v", text, back.Elem())
		}
	}
}

func TestRefusals(t *testing.T) {
	type quoted struct {
		S string `json:",string"`
	}
	at := time.Unix(0, 0)
	third := new(big.Float).SetPrec(200).Quo(big.NewFloat(1), big.NewFloat(3))
	for _, c := range []struct {
		value any
		want  string
	}{
		{value: tag("\xff\ufffd"), want: "exactjson.tag: .* not UTF-8"},
		{value: map[tag]int{"\xff": 1}, want: "exactjson.tag: .* not UTF-8"},
		{value: []request{{Name: "\xff"}}, want: "exactjson.request: .* not UTF-8"},
		{value: note{body: "\xff", stale: []byte("\ufffd\ufffd")}, want: "exactjson.note: .* not UTF-8"},
		{value: set{{Name: "\xff"}: true}, want: "exactjson.set: .* not UTF-8"},
		{value: quoted{S: "\xff"}, want: `not UTF-8 has the option "string"`},
		{value: labeled{At: at.In(localMeanTime), Label: "1969-12-31T19:03:58-04:56"}, want: "would move a time"},
		{value: optional[time.Time]{value: at.In(localMeanTime), isSet: true}, want: "would move a time"},
		{value: map[time.Time]int{at.UTC(): 1, at.In(time.FixedZone("GMT", 0)): 2}, want: "two keys are both written"},
		{value: map[lowerCase]int{"A": 1}, want: `UnmarshalText reads the key "A" as another`},

		{value: outer{inner: inner{Hidden: "a"}}, want: "the field inner.Hidden is left out, since the field Hidden has"},
		{value: []any{map[string]any{"a": &outer{inner: inner{Hidden: "a"}}}}, want: "the field inner.Hidden is left out"},
		{value: order{Customer: inner{Name: "a"}}, want: "the field Customer.Name is left out"},
		{value: item{Labels: map[string]string{"owner": "b"}}, want: `key "owner" .* would be read as the field Owner`},
		{value: booking{Time: at, Guest: "a"}, want: "the embedded Time, which leaves the field Guest out"},
		{value: struct{ booking }{booking{Guest: "a"}}, want: "leaves the field booking.Guest out"},
		{value: struct {
			*inner
			Name, Hidden string
		}{inner: &inner{}}, want: "the field inner.Name is left out"},
		{value: nullTime{Time: at, Valid: true, Note: "a"}, want: "leaves the field Note out"},
		{value: new([]int(nil)), want: "a pointer to nil"},
		{value: struct {
			inner `json:"in"`
		}{inner{Name: "\xff"}}, want: "an embedded struct with a name in its tag is unexported"},

		{value: lowerCase("A"), want: `its unmarshaler reads "A" as another value`},
		{value: login{Name: "Ann", Login: "Ann"}, want: `its unmarshaler reads "Ann" as another value`},
		{value: []any{map[any]any{1: "a", "1": "b"}}, want: `two keys are both written as "1"`},
		{value: third, want: "big.Float: its methods change"},
		{value: optional[any]{value: 1<<53 + 1, isSet: true}, want: "change 9007199254740993 to 9007199254740992"},
		{value: optional[[]int]{isSet: true}, want: "its nil value is written as null"},
	} {
		text, err := Marshal(pointerToCopy(c.value))
		if !regexp.MustCompile(c.want).MatchString(fmt.Sprint(err)) {
			t.Errorf("%#v is written as %s (%v), want the error %s", c.value, text, err, c.want)
		}
	}
}

// The receiver may take the value as a json.RawMessage.
func TestUnmarshalerThatPanics(t *testing.T) {
	v := struct{ *note }{&note{body: "\ufffd"}}
	if _, err := Marshal(&v); err != nil {
		t.Error(err)
	}
}

// Other writers of JSON may use pairs of surrogates, raw bytes, white space, other cases and repeated names.
func TestTextsOfOtherWriters(t *testing.T) {
	type target struct {
		Name  string
		Tag   tag
		Pair  [2]int
		Any   any
		Count int64
		Raw   json.RawMessage
	}
	for text, want := range map[string]any{
		`{"Name": "\ud800\udc80\udc80\/"}`:      target{Name: "\U00010080\x80/"},
		` { "Any" : null , "name" : "\uDCFF" }`: target{Name: "\xff"},
		"{\"Name\":\"\xff\"}":                   target{Name: "\xff"},
		`{"Name":"\udcff","Name":"a"}`:          target{Name: "a"},
		`{"Raw":["\ud800"]}`:                    target{Raw: json.RawMessage(`["\ud800"]`)},
		`{"Name":"\udc00"}`:                     "half of a surrogate pair",
		`{"Name":"\ud800ab"}`:                   "half of a surrogate pair",
		`{"Tag":"\udcff"}`:                      "not UTF-8",

		`{"Pair":[1]}`:     "too few array elements",
		`{"Pair":[1,2,3]}`: "too many array elements",

		`{"Count":9007199254740993,"Any":[9007199254740992,0.12345678901234567891]}`: target{Count: 1<<53 + 1,
			Any: []any{float64(1 << 53), 0.12345678901234567891}},
		`{"Any":{"id":[-9007199254740993]}}`: "cannot hold -9007199254740993",
	} {
		var got target
		err := Unmarshal([]byte(text), &got)
		if part, fails := want.(string); fails && !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("%s is read as %+v (%v), want an error with %q", text, got, err, part)
		} else if !fails && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("%s is read as %+v (%v), want %+v", text, got, err, want)
		}
	}
}

// level has no text for its zero value, as is usual for an enumeration.
type level int

func (l level) MarshalText() ([]byte, error) { return nil, errors.New("invalid level") }

func TestOmittedFieldsHaveNoEffect(t *testing.T) {
	value := struct {
		*inner
		Label string
		Level level     `json:",omitempty"`
		Due   time.Time `json:",omitzero"`
	}{Label: "\ufffd", Due: time.Time{}.In(localMeanTime)} // U+FFFD starts the walk
	if text, err := Marshal(&value); string(text) != "{\"Label\":\"\ufffd\"}" {
		t.Errorf("%#v is written as %s (%v)", value, text, err)
	}
}

// ring is never written.
type ring struct {
	Next *ring
	Data any
}

func (ring) IsZero() bool { return true }

func TestOmittedFieldsAreNotWalked(t *testing.T) {
	var value struct {
		Ring ring `json:",omitzero"`
	}
	value.Ring.Next = &value.Ring
	if text, err := Marshal(&value); string(text) != "{}" {
		t.Errorf("got %s (%v), want {}", text, err)
	}
}

func TestPartsRememberNoFailure(t *testing.T) {
	var parts Parts
	value := lowerCase("A")
	for range 2 {
		if parts.Accepts(&value, reflect.TypeOf(value), []byte(`"A"`)) {
			t.Error("a value that changes is accepted")
		}
	}
}
