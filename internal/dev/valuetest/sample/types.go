package sample

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Cents is written in hundredths by a method of its pointer. Its unmarshaler accepts the default JSON too, wrongly.
type Cents int64

func (c *Cents) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, "%de-2", int64(*c)), nil }

func (c *Cents) UnmarshalJSON(text []byte) error {
	digits, isScaled := strings.CutSuffix(string(text), "e-2")
	n, err := strconv.ParseInt(digits, 10, 64)
	if *c = Cents(n); !isScaled {
		*c *= 100
	}
	return err
}

// Dollars reads a form that nothing writes.
type Dollars int64

func (d *Dollars) UnmarshalJSON(text []byte) error { return (*Cents)(d).UnmarshalJSON(text) }

// Code is written in hexadecimal by a method of its pointer.
type Code uint32

func (c *Code) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%x", uint32(*c)), nil }

func (c *Code) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 32)
	*c = Code(n)
	return err
}

// Tag is a string with a prefix in its text.
type Tag string

func (t Tag) MarshalText() ([]byte, error) { return []byte("#" + t), nil }

func (t *Tag) UnmarshalText(text []byte) error {
	*t = Tag(strings.TrimPrefix(string(text), "#"))
	return nil
}

// Level has one form in JSON, and another as text.
type Level uint8

func (l Level) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d", ^uint8(l)), nil }

func (l *Level) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 10, 8)
	*l = ^Level(n)
	return err
}

func (l Level) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `"%d"`, uint8(l)), nil }

func (l *Level) UnmarshalJSON(text []byte) error {
	n, err := strconv.ParseUint(strings.Trim(string(text), `"`), 10, 8)
	*l = Level(n)
	return err
}

// Name is a string without methods.
type Name string

// Set has only unexported data, and the marshaler is its pointer's.
type Set struct{ members map[string]bool }

func (s *Set) MarshalJSON() ([]byte, error) {
	return json.Marshal(append([]string{}, slices.Sorted(maps.Keys(s.members))...))
}

func (s *Set) UnmarshalJSON(text []byte) error {
	var list []string
	err := json.Unmarshal(text, &list)
	s.members = nil
	for _, member := range list {
		s.add(member)
	}
	return err
}

func (s *Set) add(member string) {
	if s.members == nil {
		s.members = map[string]bool{}
	}
	s.members[member] = true
}

// Box leaves its value to encoding/json.
type Box[T any] struct{ Value T }

func (b Box[T]) MarshalJSON() ([]byte, error) { return json.Marshal(b.Value) }

func (b *Box[T]) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &b.Value) }

// Stamp has the methods of a time.
type Stamp struct{ time.Time }

// Secret has only unexported data, and no methods.
type Secret struct{ n int64 }

// N returns that data.
func (s Secret) N() int64 { return s.n }

// Account passes a copy of its fields to encoding/json, which then skips the marshaler of Cents.
type Account struct{ Balance Cents }

type plainAccount Account

func (a Account) MarshalJSON() ([]byte, error) { return json.Marshal(plainAccount(a)) }

func (a *Account) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, (*plainAccount)(a)) }

// Appended is written by AppendText, and read without its prefix.
type Appended string

func (a *Appended) AppendText(b []byte) ([]byte, error) { return append(append(b, '#'), *a...), nil }

func (a *Appended) UnmarshalText(text []byte) error { return (*Tag)(a).UnmarshalText(text) }

// Labeled has a map whose keys are its own members, and can take the name of its field.
type Labeled struct {
	A      string
	Labels map[string]string `json:",embed"`
}
