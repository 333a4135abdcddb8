//go:build go1.23

// Package indirect has workers that block in a function value before they sleep. Each value has a type of its own.
package indirect

import (
	"iter"
	"slices"
	"sync"
	"time"
)

type T struct {
	numbers chan int
	names   chan string
	flags   chan bool
	next    func(int32)
}

func New() *T { return new(T) }

func (t *T) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := range t.numbers {
			yield(n)
		}
	}
}

func (t *T) RangesOverAResult() {
	go func() {
		for range t.all() {
			time.Sleep(time.Millisecond)
		}
	}()
}

func (t *T) RangesOverAVariable() {
	go func() {
		names := func(yield func(string) bool) { yield(<-t.names) }
		for range names {
			time.Sleep(time.Millisecond)
		}
	}()
}

func (t *T) PassesAVariable() {
	go func() {
		wait := func(float64) bool { return <-t.flags }
		slices.ContainsFunc([]float64{1}, wait)
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) PassesOptions() {
	go func() {
		(*sync.Pool).Get(&sync.Pool{New: func() any { return <-t.flags }})
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) PassesAVariableInOptions() {
	go func() {
		wait := func() any { return <-t.flags }
		(*sync.Pool).Get(&sync.Pool{New: wait})
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) waiter() func(int8, int8) { return func(int8, int8) { <-t.flags } }

func (t *T) CallsAResult() {
	go func() {
		t.waiter()(1, 2)
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) DefinesBeforeItCalls() {
	next := func(uint8, uint8, uint8) { <-t.flags }
	step := func(string, string, string) {
		f := func() { next(1, 2, 3) }
		f()
	}
	go func() {
		step("", "", "")
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) MentionsAfterAWait() {
	lists := make(chan []int16)
	isReady := func(int16) bool { <-t.flags; return true }
	step := func(int16, int16, int16) {
		_ = func() { _ = slices.ContainsFunc(<-lists, isReady) }
		isReady(1)
	}
	go func() {
		step(1, 2, 3)
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) MentionsItself() {
	t.next = t.awaitFlag
	step := func(int64, int64) {
		_ = func() { t.awaitFlag(1) }
		t.next(1)
	}
	go func() {
		step(1, 2)
		time.Sleep(time.Millisecond)
	}()
}

func (t *T) awaitFlag(int32) {
	_ = func() { t.next(1) }
	<-t.flags
}

func pace[V any](next func() V) {
	for {
		next()
		time.Sleep(time.Millisecond)
	}
}

func (t *T) PacesAnyType() { go pace(func() bool { return <-t.flags }) }

func (t *T) Ticks() {
	go func() {
		time.Sleep(time.Minute) // outlives
	}()
}
