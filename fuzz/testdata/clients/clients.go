// Package clients has methods that behave differently for a call in JSON. Each is searched alone.
package clients

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

type Service struct {
	broken bool
	hours  map[int64]time.Time
	orders map[string]map[string]int
	raises int
}

func New() *Service {
	return &Service{hours: map[int64]time.Time{}, orders: map[string]map[string]int{}}
}

func (s *Service) InvariantWhole() bool { return !s.broken }

func (s *Service) Zone(at time.Time) {
	at = at.Truncate(time.Hour)
	old, booked := s.hours[at.Unix()]
	s.broken = booked && old != at
	s.hours[at.Unix()] = at
}

// Email is valid unless a client omits it.
type Email struct{ text string }

func (e Email) MarshalText() ([]byte, error) { return []byte(e.text), nil }

func (e *Email) UnmarshalText(text []byte) error {
	e.text = string(text)
	if !strings.Contains(e.text, "@") {
		return errors.New("no address")
	}
	return nil
}

type Guest struct {
	Name  string `json:"full_name"`
	Email Email  `json:"email"`
}

func (s *Service) Absent(g Guest) { s.broken = g.Name != "" && g.Email.text == "" }

// Open and Fill fail only together, with an issued ID.
func (s *Service) Open(items map[string]int) string {
	id := rand.Text()
	s.orders[id] = items
	return id
}

func (s *Service) Fill(id string) {
	items, exists := s.orders[id]
	s.broken = exists && items == nil
}

type Optional[T any] struct {
	value *T
	set   bool
}

func (o *Optional[T]) UnmarshalJSON(text []byte) error {
	o.set = true
	return json.Unmarshal(text, &o.value)
}

func (s *Service) Patch(p struct {
	Name, Note Optional[string]
	Age        Optional[int]
}) {
	s.broken = !p.Name.set && p.Note.set && p.Note.value == nil && p.Age.value != nil && *p.Age.value < 0
}

func (s *Service) Free(metadata map[string]any) {
	for _, v := range metadata {
		list, _ := v.([]any)
		s.broken = s.broken || len(list) > 1
	}
}

// Shape is one of several, by its kind.
type Shape struct{ radius int }

func (p *Shape) UnmarshalJSON(text []byte) error {
	var head struct{ Kind string }
	if err := json.Unmarshal(text, &head); err != nil || head.Kind != "circle" {
		return errors.New("unknown kind")
	}
	var circle struct{ Radius int }
	err := json.Unmarshal(text, &circle)
	p.radius = circle.Radius
	return err
}

func (s *Service) Variant(p Shape) { s.broken = p.radius > 100 }

// Day and Cents have formats, of which the source shows no value that fails.
type Day struct{ at time.Time }

func (d *Day) UnmarshalJSON(text []byte) (err error) {
	d.at, err = time.Parse(time.DateOnly, strings.Trim(string(text), `"`))
	return err
}

type Cents struct{ whole, part int }

func (c Cents) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%d.%d", c.whole, c.part), nil }

func (c *Cents) UnmarshalText(text []byte) error {
	_, err := fmt.Sscanf(string(text), "%d.%d", &c.whole, &c.part)
	return err
}

func (s *Service) Month(d Day)    { s.broken = d.at.Month() == time.December }
func (s *Service) Amount(c Cents) { s.broken = c.whole < 0 }

type Level int

func (l *Level) UnmarshalText(text []byte) error {
	*l = map[string]Level{"low": 1, "high": 2}[string(text)]
	if *l == 0 {
		return errors.New("no such level")
	}
	return nil
}

func (s *Service) Named(l Level)   { s.broken = l >= 2 }
func (s *Service) Refused(l Level) { s.broken = l > 2 }
func (s *Service) Nan(x float64)   { s.broken = math.IsNaN(x) || math.IsInf(x, 0) }

type Left struct {
	ID   int
	At   time.Time
	Near float32
}

type Right struct {
	ID int
	At []string
}

// Both has no ID and no At in JSON.
type Both struct {
	Left
	*Right
}

func (s *Service) Hidden(b Both) {
	s.broken = b.Left.ID != 0 || !b.Left.At.IsZero() || b.Right != nil
}

func (s *Service) Beside(b Both) { s.broken = b.Near > 1 }

func (s *Service) ToNil(p **int) { s.broken = p != nil && *p == nil }
func (s *Service) ToInt(p **int) { s.broken = p != nil && *p != nil && **p > 1 }

func (s *Service) ToNull(raw *json.RawMessage, free *any) {
	s.broken = (raw != nil && (len(*raw) == 0 || string(*raw) == "null")) || (free != nil && *free == nil)
}

// Detour fails at once for a level that JSON lacks, and after three calls for one that it has.
func (s *Service) Detour(l Level) {
	if l == 2 {
		s.raises++
	}
	s.broken = l < 0 || l > 2 || s.raises == 3
}

// Either fails in the same way for both encodings.
func (s *Service) Either(names []string) { s.broken = len(names) == 2 }

func (s *Service) Valid(raw json.RawMessage, list []struct{ N json.Number }) {
	_, err := json.Marshal(list)
	s.broken = err != nil || !json.Valid(raw)
}

// Ratio is infinite in one branch, which only the solver or the source's constants reach.
func (s *Service) Ratio(code int) float64 {
	if code == 771_234 {
		return math.Inf(1)
	}
	return 1
}

type Faulty struct{ N int }

func (Faulty) MarshalJSON() ([]byte, error) { panic("not written yet") }

//lockstep:query
func (s *Service) Marshaler() Faulty { return Faulty{} }

type Raised struct{ By int }

// On is for other Go code, which passes only events.
func (s *Service) On(event any) { s.raises += event.(Raised).By }

// Timeout can have any value, but the search cannot write a given one in JSON.
type Timeout int64

func (t *Timeout) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	*t = Timeout(d)
	return err
}

func (s *Service) Exact(t Timeout) { s.broken = t == 771_235 }

// Strike fails for the second level that JSON lacks.
func (s *Service) Strike(l Level) {
	if l < 0 || l > 2 {
		s.raises++
	}
	s.broken = s.raises > 1
}

// Dear and Endless are digits. Their unmarshalers are slow for true, which the query about a refused value tries.
type (
	Dear    uint8
	Endless uint8
)

var spun int

func readDigit(text []byte, digit *uint8, spins int) error {
	for i := 0; string(text) == "true" && i < spins; i++ {
		spun += i
	}
	if json.Unmarshal(text, digit) != nil || *digit > 9 {
		return errors.New("no digit")
	}
	return nil
}

func (d *Dear) UnmarshalJSON(text []byte) error { return readDigit(text, (*uint8)(d), 5_000_000) }

func (e *Endless) UnmarshalJSON(text []byte) error { return readDigit(text, (*uint8)(e), math.MaxInt) }

func (s *Service) Costly(d Dear)      { s.broken = d > 9 }
func (s *Service) Unjudged(e Endless) { s.broken = e > 9 }
