package jsoncall

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

// color has no valid zero value, and no marshaler.
type color int

func (c *color) UnmarshalJSON(text []byte) error {
	if string(text) != `"red"` {
		return errors.New("no color")
	}
	*c = 1
	return nil
}

// level panics on its zero value.
type level struct{ Names []string }

func (l level) MarshalText() ([]byte, error) { return []byte(l.Names[0]), nil }

func (l *level) UnmarshalText(text []byte) error {
	l.Names = []string{string(text)}
	return nil
}

type item struct {
	Name  string `json:"title"`
	Level level
	Tags  []string
	Next  *item
}

func typesOf(values ...any) (types []reflect.Type) {
	for _, v := range values {
		types = append(types, reflect.TypeOf(v))
	}
	return types
}

func TestArguments(t *testing.T) {
	var c Codec
	types := typesOf(json.RawMessage{}, &item{})
	c.Prepare(types) // it would panic if it called a marshaler

	for arg, want := range map[string]string{
		` [ null , null ] `:       `[null,null]`,
		`[1, {"misspelt": 1}]`:    `invalid argument 2: json: unknown field "misspelt"`,
		`[1]`:                     "1 arguments, the method takes 2",
		`[1, 2, 3]`:               "3 arguments, the method takes 2",
		`[1, null] []`:            "invalid JSON",
		`[1, null`:                "invalid JSON",
		`[1 null]`:                "invalid JSON",
		`[1, {"misspelt": 1}, 3]`: "3 arguments, the method takes 2",
		`[1, {"misspelt": 1}`:     "invalid JSON",
		`[1, {"misspelt": 1}.5]`:  "invalid JSON",
		`[1, {"misspelt": }]`:     "invalid JSON",
		`[1, 22]`:                 "invalid argument 2: ",
	} {
		values, err := c.Arguments([]byte(arg), types)
		got, _ := c.Results(values)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.HasPrefix(string(got), want) {
			t.Errorf("%s: got %s, want %s", arg, got, want)
		}

		params := []reflect.Value{reflect.New(types[0]).Elem(), reflect.New(types[1]).Elem()}
		if other := c.Reader(params)([]byte(arg)); fmt.Sprint(other) != fmt.Sprint(err) {
			t.Errorf("%s: a reader returns %v, want %v", arg, other, err)
		}
	}
}

// eraser overwrites erased, and then fails.
type eraser struct{}

var erased []byte

func (*eraser) UnmarshalJSON([]byte) error {
	clear(erased)
	return errors.New("refused")
}

// Reading it again would take the rest of a call's fuel if the value is large.
func TestAnErrorDoesNotReadTheValuesAgain(t *testing.T) {
	arg := []byte(`["first", "second"]`)
	erased = arg[1 : len(arg)-1]
	params := []reflect.Value{reflect.ValueOf(new(string)).Elem(), reflect.ValueOf(new(eraser)).Elem()}

	const want = "invalid argument 2: refused"
	if err := new(Codec).Reader(params)(arg); fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestAnExampleShowsTheStructsOfASlice(t *testing.T) {
	type line struct {
		Item  string
		Parts []line
	}
	var c Codec // without Texts, it knows no valid color
	got, err := c.Examples([]byte(`[["", ""]]`), [][]reflect.Type{typesOf([]line{}, []struct{ C color }{})})
	if want := `[[[{"Item":"Item","Parts":[]}],[]]]`; string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestExamples(t *testing.T) {
	c := Codec{Texts: []string{"low", "red"}}
	methods := [][]reflect.Type{nil, typesOf("", &item{}, color(0), time.Time{}, struct{ C color }{})}
	got, err := c.Examples([]byte(`[[], ["key", "", "", "", ""]]`), methods)
	const want = `[[],["key",{"title":"Name","Level":"low","Tags":[],"Next":null},"red","0001-01-01T00:00:00Z",{}]]`
	if string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}
