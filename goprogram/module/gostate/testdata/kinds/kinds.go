// Package kinds has a state with values of many kinds, some fixed and some generated.
package kinds

import (
	"bytes"
	"container/list"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

type State struct {
	mu        sync.Mutex
	fixed     fixed
	generated generated
	many      map[int]record
	queue     []record
	chain     *link
	desk      *desk
	*audit
}

// audit and its embedded structs have promoted fields. Both of those have Count.
type audit struct {
	entered
	left
}

type entered struct{ First, Count int }

type left struct{ Count int }

type fixed struct {
	Lock     *sync.RWMutex
	Zero     time.Time
	Stamp    stamp
	Wait     time.Duration
	Huge     *big.Int
	Third    *big.Rat
	Errors   []error
	Recent   *list.List
	Shared   sync.Map
	Count    atomic.Int64
	On       atomic.Bool
	Current  atomic.Pointer[record]
	Boxed    atomic.Value
	Builder  strings.Builder
	Buffer   *bytes.Buffer
	Events   chan string
	Callback func()
	Logger   *slog.Logger
	Reader   io.Reader
	Set      map[point]struct{}
	Mixed    map[any]int
	Raw      []byte
	Escape   string
	Complex  complex64
	Ring     *link
	Nothing  []int
	Skipped  int `lockstep:"-"`
}

type stamp time.Time

type point struct{ X, Y int8 }

type record struct {
	Name string
	N    int
}

type link struct {
	Value int
	Next  *link
}

func New() *State {
	s := &State{}
	f := &s.fixed
	f.Lock = new(sync.RWMutex)
	f.Stamp = stamp(time.Date(2026, 1, 2, 3, 4, 5, 600, time.FixedZone("x", 3600)))
	f.Wait = 1200 * time.Millisecond
	f.Huge, _ = new(big.Int).SetString("-123456789012345678901234567890", 10)
	f.Third = big.NewRat(2, 6)
	f.Errors = []error{nil, io.EOF, fmt.Errorf("read: %w", io.EOF), errors.Join(io.EOF)}
	f.Recent = list.New()
	f.Recent.PushBack("b")
	f.Recent.PushFront(record{"a", 1})
	f.Shared.Store(2, "two")
	f.Shared.Store("gone", 0)
	f.Shared.Delete("gone")
	f.Count.Store(-7)
	f.On.Store(true)
	f.Current.Store(&record{"now", 2})
	f.Boxed.Store(2.0)
	f.Builder.WriteString("built")
	f.Buffer = bytes.NewBufferString("read rest")
	f.Buffer.Next(5)
	f.Events = make(chan string, 4)
	f.Events <- "e"
	f.Callback = func() {}
	f.Logger = slog.Default()
	f.Set = map[point]struct{}{{1, -2}: {}}
	f.Mixed = map[any]int{1: 1, int64(1): 2, "1": 3}
	f.Raw = []byte{0, 0xff}
	f.Escape = "\x1b[2J\n"
	f.Complex = 1 - 2i
	f.Ring = &link{Value: 1}
	f.Ring.Next = &link{Value: 2, Next: f.Ring}
	f.Skipped = 9
	return s
}

// Audit sets a promoted field.
func (s *State) Audit(first int) { s.audit = &audit{entered: entered{First: first}} }

// Grow adds entries to a map until it has n.
func (s *State) Grow(n int) {
	if s.many == nil {
		s.many = map[int]record{}
	}
	for i := len(s.many); i < n; i++ {
		s.many[i] = record{"r", i}
	}
}

// Rename changes one entry of that map.
func (s *State) Rename(key int) { s.many[key] = record{"renamed", key} }

// Queue replaces the queue with one record for each letter.
func (s *State) Queue(letters string) {
	s.queue = nil
	for _, r := range letters {
		s.queue = append(s.queue, record{Name: strings.ToLower(string(r)), N: int(r)})
	}
}

// Chain builds a linked list of n links, of which the last has the given value.
func (s *State) Chain(n, last int) {
	s.chain = &link{Value: last}
	for range n - 1 {
		s.chain = &link{Next: s.chain}
	}
}
