package exactjson

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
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

type checked struct{ Name string }

func (*checked) UnmarshalJSON([]byte) error { return nil }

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
	cyclic := &outer{inner: inner{Name: "\xff"}, Hidden: "a"}
	cyclic.Up = cyclic

	for _, c := range []struct {
		value   any
		want    string
		differs bool // after the way back, for reflect.DeepEqual
	}{
		{value: "<é\ufffd", want: "\"\\u003cé\ufffd\""},
		{value: "a\xff\"\ufffd\n\\udc80", want: "\"a\\udcff\\u0022\ufffd\\u000a\\u005cudc80\""},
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
		{value: nested("\xff", 100), want: strings.Repeat("[", 100) + `"\udcff"` + strings.Repeat("]", 100)},
		{value: nested("\ufffd", 500), want: strings.Repeat("[", 500) + "\"\ufffd\"" + strings.Repeat("]", 500)},
		{value: period{From: time.Unix(0, 0).In(localMeanTime), To: new(time.Unix(1, 0).In(localMeanTime))},
			want: `["1970-01-01T00:00:00Z","1970-01-01T00:00:01Z"]`, differs: true},
		{value: instant(time.Unix(0, 0).In(localMeanTime)), want: `"1970-01-01T00:00:00Z"`, differs: true},
		{value: json.RawMessage("[ \"\xff\"]"), want: "[\"\xff\"]", differs: true},
		{value: cyclic, want: `{"Hidden":"a","Name":"\udcff"}`, differs: true},
	} {
		text, err := Marshal(pointerToCopy(c.value))
		if string(text) != c.want {
			t.Errorf("%#v is written as %s (%v), want %s", c.value, text, err, c.want)
		}

		back := reflect.New(reflect.TypeOf(c.value))
		if err := json.Unmarshal(text, back.Interface()); err != nil {
			t.Fatal(err)
		}
		Restore(text, back.Interface(), json.Unmarshal)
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
	for _, c := range []struct {
		value any
		want  string
	}{
		{value: tag("\xff\ufffd"), want: "a string in exactjson.tag is not UTF-8"},
		{value: map[tag]int{"\xff": 1}, want: "a string in exactjson.tag is not UTF-8"},
		{value: []checked{{Name: "\xff"}}, want: "a string in exactjson.checked is not UTF-8"},
		{value: note{body: "\xff", stale: []byte("\ufffd\ufffd")}, want: "a string in exactjson.note is not UTF-8"},
		{value: nested("\xff", 101), want: "encoding/json would change a string, which is nested more than 100"},
		{value: set{{Name: "\xff"}: true}, want: "a string in exactjson.set is not UTF-8"},
		{value: labeled{At: at.In(localMeanTime), Label: "1969-12-31T19:03:58-04:56"}, want: "a marshaler would move"},
		{value: quoted{S: "\xff"}, want: "a string in exactjson.quoted is not UTF-8"},
		{value: map[time.Time]int{at.UTC(): 1, at.In(time.FixedZone("GMT", 0)): 2}, want: "two keys of a map[time.Time]int"},
	} {
		if text, err := Marshal(pointerToCopy(c.value)); !strings.HasPrefix(fmt.Sprint(err), c.want) {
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

// Other writers of JSON may use pairs of surrogates, white space, other cases and repeated names.
func TestRestoreOfOtherWriters(t *testing.T) {
	for text, want := range map[string]string{
		`{"Name": "\ud800\udc80\udc80\/"}`:             "\U00010080\x80/",
		` { "Hidden" : "" , "name" : "\udcff\udc00" }`: "\xff\ufffd",
		`{"Name":"\udcff","Name":"a"}`:                 "a",
	} {
		var got outer
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Fatal(err)
		}
		Restore([]byte(text), &got, json.Unmarshal)
		if got.Name != want {
			t.Errorf("%s is read as %q, want %q", text, got.Name, want)
		}
	}
}
