// Package upgraded is a program for tests of upgrades. The test adds a file that declares the type generated.
package upgraded

import (
	"container/list"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"
)

type lease struct {
	owner   string
	token   uint64
	expires time.Time
}

type node struct{ next *node }

type State struct {
	sync.Mutex
	name    string `lockstep:"-"`
	source  *rand.PCG
	random  *rand.Rand `lockstep:"-"`
	values  generated
	leases  map[string]lease
	holders map[int]*lease
	list    *node
	started time.Time
	role    *role
	recent  list.List
	used    map[int]*list.Element

	kind     kind
	steps    int
	log      *slog.Logger
	now      func() time.Time
	next     func() int
	jobs     chan int
	ctx      context.Context
	buffers  sync.Pool
	handlers map[string]func() int
}

func New(name string) *State {
	addHook(name)
	source := rand.NewPCG(1, 2)
	s := &State{name: name, source: source, random: rand.New(source), leases: map[string]lease{},
		holders: map[int]*lease{}, used: map[int]*list.Element{}, kind: newKind(name)}
	return s.setOwnFields()
}

func (s *State) Name() string   { return s.name }
func (s *State) Random() uint64 { return s.random.Uint64() }
func (s *State) Hold()          { s.Lock() }
func (s *State) Start()         { s.started = time.Now() }
func (s *State) Age() string {
	return fmt.Sprint(time.Since(s.started), " ", s.started.Location() == time.Local)
}

func (s *State) Fill(seed uint64) {
	s.values = generated{}
	fill(&s.values, seed)
}

func (s *State) Dump() string { return dump(&s.values) }

type figure interface{ area() int }

type square struct{ side int }

func (s *square) area() int { return s.side * s.side }

func (s *State) Use(side int) {
	if s.used[side] == nil {
		s.used[side] = s.recent.PushBack(&square{side})
	}
	s.recent.MoveToFront(s.used[side])
}

func (s *State) Recent() string {
	var areas []any
	for e := s.recent.Front(); e != nil; e = e.Next() {
		areas = append(areas, e.Value.(figure).area())
	}
	return fmt.Sprint(areas...)
}

func (s *State) AddLeases(n int) {
	for range n {
		i := len(s.leases)
		s.leases[fmt.Sprint("lock-", i)] = lease{"owner", uint64(i), time.Unix(int64(i), 0)}
	}
}

func (s *State) AddHolders(n int) {
	for range n {
		s.holders[len(s.holders)] = &lease{"owner", 1, time.Unix(1, 0)}
	}
}

func (s *State) AddNodes(n int) {
	for range n {
		s.list = &node{s.list}
	}
}

func (s *State) Sizes() string {
	nodes := 0
	for n := s.list; n != nil; n = n.next {
		nodes++
	}
	return fmt.Sprint(len(s.leases), len(s.holders), nodes)
}
