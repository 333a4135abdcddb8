// Package service has types that a client shares. A test adds generated structs, and a method that echoes each.
package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Cents is written as a number of whole units.
type Cents int64

func (c Cents) MarshalJSON() ([]byte, error) { return json.Marshal(float64(c) / 100) }

func (c *Cents) UnmarshalJSON(data []byte) error {
	units, err := strconv.ParseFloat(string(data), 32)
	*c = Cents(math.Mod(units, 1e6) * 100)
	return err
}

// Email is checked when it is read.
type Email string

func (e *Email) UnmarshalText(text []byte) error {
	if !strings.Contains(string(text), "@") {
		return errors.New("no address")
	}
	*e = Email(text)
	return nil
}

// Password is masked when it is written.
type Password string

func (Password) MarshalText() ([]byte, error) { return []byte("***"), nil }

// State is written as its name. The zero value has none.
type State uint8

var states = []string{"open", "paid"}

func (s State) MarshalText() ([]byte, error) {
	if s == 0 {
		return nil, errors.New("no state")
	}
	return []byte(states[s-1]), nil
}

func (s *State) UnmarshalText(text []byte) error {
	if *s = State(slices.Index(states, string(text)) + 1); *s == 0 {
		return fmt.Errorf("no state %q", text)
	}
	return nil
}

// Addressed has a marshaler that encoding/json calls only through a pointer.
type Addressed struct{ N int }

func (a *Addressed) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `{ "N" : %d }`, -a.N), nil }

type Service struct {
	echoes int
	total  Cents
}

func New() *Service { return &Service{} }

//lockstep:query
func (s *Service) Echoes() int { return s.echoes }

type Receipt struct {
	Total Cents     `json:"sum"`
	At    time.Time `json:"at"`
}

func (s *Service) Pay(c Cents) (Receipt, error) {
	if c < 0 {
		return Receipt{}, errors.New("no <refunds>")
	}
	s.total += c
	return Receipt{Total: s.total, At: time.Now()}, nil
}

func (s *Service) Invite(to Email, state State, more ...Email) {}

type Chain struct{ Next *Chain }

func (s *Service) Keep(c *Chain) *Chain { return c }

// Nest has an unmarshaler that recurses, and takes many frames for each level.
type Nest struct{ Next *Nest }

func (n *Nest) UnmarshalJSON(text []byte) error {
	type plain Nest
	return json.Unmarshal(text, (*plain)(n))
}

func (s *Service) Unwrap(n *Nest) {}

//lockstep:query
func (s *Service) Count(list []struct{ Name string }) int {
	for len(list) > 0 && list[len(list)-1].Name == "endless" {
	}
	return len(list)
}

func (s *Service) Measure() float64 {
	s.total = 0
	return math.NaN()
}

func (s *Service) InvariantEmpty() error {
	if s.total != 0 {
		return errors.New("not empty")
	}
	return nil
}

// dump shows what a method has received, including all that JSON does not tell apart.
func dump(v reflect.Value) string {
	var parts []string
	switch k := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]() && v.CanInterface():
		return v.Interface().(time.Time).Format(time.RFC3339Nano)
	case (k == reflect.Pointer || k == reflect.Slice || k == reflect.Map) && v.IsNil():
		return "nil"
	case k == reflect.Pointer:
		return "&" + dump(v.Elem())
	case k == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, dump(v.Field(i)))
		}
	case k == reflect.Slice || k == reflect.Array || k == reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, dump(key)+":"+dump(value))
		}
		slices.Sort(parts)
	default:
		return fmt.Sprintf("%#v", v)
	}
	return "{" + strings.Join(parts, " ") + "}"
}
