package mixed

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"time"
)

// A message carries none of the fields of a response.
type response struct {
	err   error
	byKey map[string]error
	n     int
	keys  []string
	took  int //lockstep:local
	state *State
	next  *response
}

// tracedError has a field that its text omits.
type tracedError struct{ trace int }

func (tracedError) Error() string { return "traced" }

// fieldErrors has equal fields on all replicas, but not an equal text.
type fieldErrors map[string]int

func (e fieldErrors) Error() (text string) {
	for key := range e {
		text += key
	}
	return text
}

func (s *State) Respond(part string) any {
	r := &response{state: s}
	r.next = r

	switch n := rand.Int(); part {
	case "exported error":
		return struct{ Err error }{errors.New(strconv.Itoa(n))}
	case "no JSON":
		return map[[1]int]int{{0}: n}
	case "text":
		r.err = fieldErrors(s.values)
	case "trace":
		r.err = &tracedError{n}
		r.byKey = map[string]error{"a": tracedError{n}}
	case "nil error":
		r.err = (*tracedError)(nil)
	case "number":
		r.n = n
	case "local":
		r.took = n
	}
	return r
}

type Receipt struct {
	Valid  bool
	Secret int `json:"-"`
	took   time.Duration
	serial int
	err    error
}

func (s *State) Timed() Receipt {
	began := time.Now()
	return Receipt{Valid: true, took: time.Since(began), serial: s.count}
}

func (s *State) Decline() Receipt {
	return Receipt{Secret: rand.Int(), err: errors.New(strconv.Itoa(rand.Int()))}
}

func (s *State) Issue() (int, Receipt, error) { return 1, Receipt{Secret: rand.Int()}, nil }

// A token shows its serial through a method, and so do receipts and a sealed value for the receipts in them.
type token struct {
	Valid  bool
	serial int
}

func (k token) MarshalJSON() ([]byte, error) {
	return []byte(strconv.Quote(strconv.Itoa(k.serial))), nil
}

type receipts []*Receipt

func (r receipts) MarshalText() ([]byte, error) { return []byte(strconv.Itoa(r[0].serial)), nil }

type sealed struct{ Receipt Receipt }

func (s *sealed) GobEncode() ([]byte, error) { return []byte(strconv.Itoa(s.Receipt.serial)), nil }

// A logged value shows its serial only in logs.
type logged Receipt

func (l logged) String() string  { return strconv.Itoa(l.serial) }
func (l logged) MarshalLog() any { return l.serial }

type header struct {
	Token token
	trace int
}

type Envelope struct {
	header
	First  *Receipt
	List   receipts
	Sealed sealed
	Logged logged
	kept   token
}

// Seal puts a random number into an unexported field of one part.
func (s *State) Seal(part string) (e Envelope) {
	switch n := rand.Int(); part {
	case "promoted":
		e.Token.serial = n
	case "shared":
		e.First = &Receipt{serial: n}
		e.List = receipts{e.First}
	case "pointer method":
		e.Sealed.Receipt.serial = n
	case "logged":
		e.Logged.serial = n
	case "kept":
		e.kept.serial = n
	case "trace":
		e.trace = n
	}
	return e
}

//lockstep:query
func (s *State) Overview() any { return response{n: s.count, keys: s.List(), state: s} }

// Item has a cache that no snapshot saves.
type Item struct {
	Name   string
	cached int
}

func (s *State) Warm() { s.item.cached++ }

//lockstep:query
func (s *State) Stored() *Item { return &s.item }
