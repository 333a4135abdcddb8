//go:build go1.23

// Package adapters has generic iterators, which must not hide its timers.
package adapters

import (
	"iter"
	"maps"
	"slices"
	"time"
)

type T struct {
	names   map[string]bool
	onError func(error)
}

func New() *T { return new(T) }

func (t *T) Sorts() []string {
	time.AfterFunc(time.Hour, func() {}) // outlives
	return slices.Sorted(maps.Keys(t.names))
}

func (t *T) Reports() {
	go func() {
		time.Sleep(time.Minute) // outlives
	}()
	t.onError(nil)
}

func first[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func second[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func third[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func fourth[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func fifth[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func sixth[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func seventh[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}

func eighth[V any](seq iter.Seq[V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for range seq {
		}
	}
}
