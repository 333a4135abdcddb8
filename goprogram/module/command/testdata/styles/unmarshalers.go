package styles

import (
	"encoding/json"
	"errors"
	"strconv"
	"time"
)

// Cents takes only a number.
type Cents int64

func (c *Cents) UnmarshalJSON(data []byte) error {
	units, err := strconv.ParseInt(string(data), 10, 64)
	*c = Cents(units * 100)
	return err
}

// Rate takes only a number in JSON, although it also has a text form.
type Rate struct{ value float64 }

func (r *Rate) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &r.value) }

func (r *Rate) UnmarshalText([]byte) error { return errors.New("JSON does not use this method") }

// Serial takes only a number in a string.
type Serial int

func (s *Serial) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return err
	}
	n, err := strconv.Atoi(text)
	*s = Serial(n)
	return err
}

// Set takes only a list.
type Set map[string]bool

func (s *Set) UnmarshalJSON(data []byte) error {
	var names []string
	err := json.Unmarshal(data, &names)
	*s = Set{}
	for _, name := range names {
		(*s)[name] = true
	}
	return err
}

// Wait takes a number or a string.
type Wait time.Duration

func (w *Wait) UnmarshalJSON(data []byte) error {
	var v any
	err := json.Unmarshal(data, &v)
	switch v := v.(type) {
	case float64:
		*w = Wait(v)
	case string:
		*(*time.Duration)(w), err = time.ParseDuration(v)
	}
	return err
}

func (s *State) Unmarshalers(data []byte) (string, error) {
	var c struct {
		Price  Cents
		Rate   Rate
		Serial Serial
		Tags   Set
		Waits  []Wait
	}
	err := json.Unmarshal(data, &c)
	Decoded = c
	return "", err
}
