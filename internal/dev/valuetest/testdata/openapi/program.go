package values

import (
	"errors"
	"fmt"
	"net/netip"
	"time"
)

var ErrMissing = errors.New("no such order")

type ConflictError struct{ ID int64 }

func (e *ConflictError) Error() string { return "the ID is taken" }

type Customer struct{ Name string }

type Order struct {
	ID       int64     `json:"id"`
	Customer Customer  `json:",embed"`
	Cents    uint32    `json:",string"`
	Note     string    `json:",omitempty"`
	Due      time.Time `json:",omitzero"`
	From     netip.Addr
	Size     [2]float64
	Data     []byte
	Labels   map[string]any
	Parts    []*Order
}

type Shop struct{ orders map[int64]Order }

func New() *Shop { return &Shop{orders: map[int64]Order{}} }

// Place returns the next ID.
func (s *Shop) Place(o Order) (int64, error) {
	if _, found := s.orders[o.ID]; found {
		return 0, fmt.Errorf("place: %w", &ConflictError{ID: o.ID})
	}
	s.orders[o.ID] = o
	return o.ID + 1, nil
}

func (s *Shop) Clear() { clear(s.orders) }

//lockstep:query
func (s *Shop) Get(id int64) (Order, int, error) {
	if o, found := s.orders[id]; found {
		return o, len(s.orders), nil
	}
	return Order{}, 0, ErrMissing
}

func (s *Shop) InvariantSmall() bool { return len(s.orders) < 100 }
