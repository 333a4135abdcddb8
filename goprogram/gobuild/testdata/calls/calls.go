// Package calls has methods of every shape, and does what a replicated program should not.
package calls

import (
	"context"
	"errors"
	"math/big"
	"net/netip"
	"os"
	"sync"
	"time"
)

type counter struct{ n int }

func (c *counter) Add(n int) int { c.n += n; return c.n }

// Count must see later changes, although its receiver is a copy.
//
//lockstep:query
func (c counter) Count() int { return c.n }

// tags is embedded by a pointer that a method replaces.
type tags struct{ list []string }

func (t *tags) Tag(more ...string) int { t.list = append(t.list, more...); return len(t.list) }

func (s *state) Untag() { s.tags = &tags{} }

type state struct {
	sync.Mutex
	counter
	*tags
	name string
	jobs chan int `lockstep:"-"`
}

func New(ctx context.Context, name string) (*state, error) {
	if name == "" {
		return nil, errors.New("no name")
	}
	s := &state{tags: &tags{}, name: name, jobs: make(chan int)}
	go func() {
		for n := range s.jobs {
			s.n += n
		}
	}()
	return s, ctx.Err()
}

type Level uint8

type stamp struct{ Note string }

type Dated struct {
	time.Time
	Note string
}

type Everything struct {
	stamp
	UserIDs  []int16
	HTTPCode uint32
	Ratio    float32
	Data     []byte
	Levels   []Level
	Hash     [3]byte
	Next     *Everything
	ByNumber map[int]bool
	At       time.Time
	For      time.Duration
	Amount   *big.Int
	Addr     netip.Addr
	Dated    Dated
	Skipped  func() `json:"-"`
	hidden   int
}

func (s *state) Echo(e Everything) Everything { return e }

func (s *state) Sum(ctx context.Context, first int8, rest ...uint64) (sum uint64, count int, err error) {
	for _, n := range rest {
		sum += n
	}
	return sum + uint64(first), len(rest) + 1, ctx.Err()
}

// lockstep:query
func (s *state) Name() string { return s.name }

func (s *state) Rename(name string) (old string) {
	old, s.name = s.name, name
	return old
}

//lockstep:ignore
func (s *state) Push(any) {}

func (s *state) Fail() error { s.n++; return errors.New("failed after a change") }

func (s *state) Panic() {
	s.n++
	var m map[string]int
	m["a"] = 1 // panics
}

func (s *state) Block() {
	<-make(chan int) // blocks
}

func (s *state) BlockBesideTicker() {
	go func() {
		for range time.Tick(time.Second) {
		}
	}()
	s.Lock()
	s.Lock() // locks twice
}

func (s *state) Exit() {
	os.Exit(7) // exits
}

func (s *state) File() error { return os.WriteFile("x", nil, 0o600) }

func (s *state) Text() string { return "\xff" }

func (s *state) Cycle() *Everything {
	e := &Everything{}
	e.Next = e
	return e
}

// Start adds n in goroutines that outlast the method.
func (s *state) Start(n int) {
	for i := 0; i < n; i++ {
		go func() { s.jobs <- 1 }()
	}
}

func (s *state) InvariantSmall() error {
	if s.n > 1000 {
		return errors.New("the count is too high")
	}
	return nil
}

func (s *state) Invariants() bool   { return s.n <= 1000 }
func (s *state) AtRestNamed() error { return nil }
