package jsoncall

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

var errInvalid = errors.New("invalid")

// priority has a name for its zero value, which it does not read. Its marshaler panics beyond the names.
type priority int

var priorities = []string{"unknown", "low", "high"}

func (p priority) MarshalText() ([]byte, error) { return []byte(priorities[p]), nil }

func (p *priority) UnmarshalText(text []byte) error {
	if *p = priority(slices.Index(priorities, string(text))); *p <= 0 {
		return errInvalid
	}
	return nil
}

type percent uint8

func (p *percent) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, (*uint8)(p)) != nil || *p > 100 {
		return errInvalid
	}
	return nil
}

// email is masked when it is written.
type email string

func (e email) MarshalText() ([]byte, error) { return []byte("***"), nil }

func (e *email) UnmarshalText(text []byte) error {
	if *e = email(text); !strings.Contains(string(text), "@") {
		return errInvalid
	}
	return nil
}

type span struct{ Low, High float64 }

func (s *span) UnmarshalJSON(text []byte) error {
	type plain span
	if json.Unmarshal(text, (*plain)(s)) != nil || s.Low > s.High {
		return errInvalid
	}
	return nil
}

// timeout and point can have any value, but are not written as they are read.
type timeout int64

func (t *timeout) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(strings.Replace(string(text), "never", "0s", 1))
	*t = timeout(d)
	return err
}

type point struct{ X, Y int }

func (p *point) UnmarshalJSON(text []byte) error {
	_, err := fmt.Sscanf(string(text), `"%d,%d"`, &p.X, &p.Y)
	return err
}

// levels and levelList are sets of priorities, and have no marshaler.
type levels uint8

func (l *levels) UnmarshalText(text []byte) error {
	for name := range strings.SplitSeq(string(text), "|") {
		var p priority
		if err := p.UnmarshalText([]byte(name)); err != nil {
			return err
		}
		*l |= 1 << p
	}
	return nil
}

type levelList uint8

func (l *levelList) UnmarshalJSON(text []byte) error {
	var list []priority
	err := json.Unmarshal(text, &list)
	for _, p := range list {
		*l |= 1 << p
	}
	return err
}

// country has more names than the guesses, and no marshaler.
type country int

func countryName(c country) string { return "country " + strings.Repeat("i", int(c)) }

func (c *country) UnmarshalText(text []byte) error {
	for *c = range country(200) {
		if string(text) == countryName(*c) {
			return nil
		}
	}
	return errInvalid
}

func TestRefusal(t *testing.T) {
	c := Codec{Texts: []string{"low", "high", "red", "never", "1s", "1,2"}}
	for i := range country(60) {
		c.Texts = append(c.Texts, countryName(i))
	}
	refusal := func(v any) error { return c.Refusal([]reflect.Value{reflect.ValueOf(v)}, nil) }
	five := priority(5)

	for _, v := range []any{five, priority(-1), color(2), color(0), percent(101), span{2, 1}, &five,
		[]priority{1, 5}, map[priority]int{5: 1}, map[string]color{"a": 2}, struct{ P priority }{5}} {
		if refusal(v) == nil {
			t.Errorf("%#v is not refused", v)
		}
	}
	for _, v := range []any{priority(2), color(1), percent(100), span{1, 2}, span{math.NaN(), 1}, email("a@b"),
		timeout(12345), point{3, 4}, level{}, time.Unix(1<<40, 0), map[color]int{2: 1}, struct{ C color }{},
		(*priority)(nil), priority(0) /* null leaves it zero */, levels(6), levelList(2), country(100)} {
		if err := refusal(v); err != nil {
			t.Errorf("%#v: %v", v, err)
		}
	}

	unmarshaled := map[reflect.Type]bool{reflect.TypeOf(five): true}
	if err := c.Refusal([]reflect.Value{reflect.ValueOf(five)}, unmarshaled); err != nil {
		t.Errorf("a value that came from its unmarshaler: %v", err)
	}
}

// counted is a percent that counts the calls of its unmarshaler.
type counted uint8

var countedCalls int

func (c *counted) UnmarshalJSON(text []byte) error {
	countedCalls++
	return (*percent)(c).UnmarshalJSON(text)
}

// The query has the fuel of one call, which does not suffice to judge each element of a long list.
func TestRefusalJudgesAValueOnce(t *testing.T) {
	calls := func(valid int) int {
		countedCalls = 0
		list := append(make([]counted, valid), 101)
		if new(Codec).Refusal([]reflect.Value{reflect.ValueOf(list)}, nil) == nil {
			t.Errorf("101 is not refused after %d valid values", valid)
		}
		return countedCalls
	}
	if short, long := calls(1), calls(1000); long != short {
		t.Errorf("%d calls of the unmarshaler for a long list, and %d for a short one", long, short)
	}
}
