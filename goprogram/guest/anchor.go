package guest

import (
	"errors"
	"sync"
	"time"
)

// anchor lets package gostate find the state in the module's memory, from outside. It recognizes the variable by the
// type of the sample.
var anchor struct {
	sample any
	state  any
}

// sample1 has a value of each layout that package gostate relies on. That package knows how it must read, also in the
// modules of earlier releases: for another value, declare another type.
type sample1 struct {
	Small  map[string]int8
	Large  map[int]uint32
	Boxed  []any
	Err    error
	Time   time.Time
	Shared sync.Map
	Queue  chan int
}

type point struct{ X float32 }

// publish sets the anchor.
func publish(state any) {
	s := &sample1{
		Small: map[string]int8{"a": -1},
		Large: map[int]uint32{},
		Boxed: []any{uint16(7), &point{X: 1.5}, "text"},
		Err:   errors.New("failed"),
		Time:  time.Unix(1e9, 5),
		Queue: make(chan int, 2),
	}
	for i := range 9 { // more than one group holds
		s.Large[i] = uint32(i * i)
	}
	s.Shared.Store("k", 2)

	// The queue wraps around the end of its buffer.
	s.Queue <- 1
	s.Queue <- 2
	<-s.Queue
	s.Queue <- 3

	anchor.sample = s
	anchor.state = state
}
