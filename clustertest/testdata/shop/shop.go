// Package shop has types whose JSON differs from their Go values. Its tests also use it as its own model.
package shop

import (
	"fmt"
	"strings"
	"time"
)

// Item has tags.
type Item struct {
	Name  string    `json:"name"`
	Count int64     `json:"count,omitempty"`
	Tags  []string  `json:"tags"`
	Added time.Time `json:"added,omitzero"`
}

// Code is read in upper case, and Secret is written masked.
type (
	Code   string
	Secret string
)

func (c *Code) UnmarshalText(text []byte) error {
	*c = Code(strings.ToUpper(string(text)))
	return nil
}

func (Secret) MarshalText() ([]byte, error) { return []byte("***"), nil }

type CountError struct{ Count int64 }

func (*CountError) Error() string { return "negative count" }

type Shop struct{ Total int64 }

func New() *Shop { return &Shop{} }

// Add returns the item and the total count.
func (s *Shop) Add(item Item) (Item, int64, error) {
	if item.Count < 0 {
		return Item{}, 0, fmt.Errorf("%w", &CountError{Count: item.Count})
	}
	s.Total += item.Count
	return item, s.Total, nil
}

//lockstep:query
func (s *Shop) Count() int64 { return s.Total }

func (s *Shop) Sum(numbers ...int) (sum int) {
	for _, n := range numbers {
		sum += n
	}
	return sum
}

func (s *Shop) Redeem(code Code) string { return string(code) }
func (s *Shop) Password() Secret        { return "abc" }
func (s *Shop) Reset() error            { s.Total = 0; return nil }
func (s *Shop) Crash()                  { panic("crashed") }

func (s *Shop) Hold(d time.Duration) time.Duration { return 2 * d }
