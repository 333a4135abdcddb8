// Package ring is a queue in a ring buffer that grows and shrinks. Its updates take plain integers.
package ring

import (
	"errors"
	"fmt"
	"slices"
)

const leastCapacity = 8

// Queue holds its items twice: in the ring, and in a slice that is obviously right.
type Queue struct {
	bug         int
	ring        []int
	head, count int
	want        []int
}

// New returns an empty queue. It has the bug of TestBug1 or TestBug2 if bug is 1 or 2, and otherwise none.
func New(bug int) *Queue { return &Queue{bug: bug, ring: make([]int, leastCapacity)} }

func (q *Queue) at(i int) *int { return &q.ring[(q.head+i)%len(q.ring)] }

func (q *Queue) resize(capacity int) {
	ring := make([]int, capacity)
	first := copy(ring, q.ring[q.head:min(q.head+q.count, len(q.ring))])
	if shrinksLarge := capacity < len(q.ring) && capacity >= 4*leastCapacity; q.bug != 1 || !shrinksLarge {
		copy(ring[first:], q.ring[:q.count-first])
	}
	q.ring = ring
	q.head = 0
}

func (q *Queue) makeRoom() {
	if q.count == len(q.ring) {
		q.resize(2 * len(q.ring))
	}
}

// Append adds an item at the back.
func (q *Queue) Append(item int) {
	q.makeRoom()
	*q.at(q.count) = item
	q.count++
	q.want = append(q.want, item)
}

// Prepend adds an item at the front.
func (q *Queue) Prepend(item int) {
	q.makeRoom()
	q.head = (q.head + len(q.ring) - 1) % len(q.ring)
	*q.at(0) = item
	q.count++
	q.want = slices.Insert(q.want, 0, item)
}

// Remove removes the item at index i, and returns it.
func (q *Queue) Remove(i int) (int, error) {
	if i < 0 || i >= q.count {
		return 0, errors.New("no such item")
	}

	q.want = slices.Delete(q.want, i, i+1)
	item := *q.at(i)
	for ; i > 0; i-- {
		*q.at(i) = *q.at(i - 1)
	}
	q.head = (q.head + 1) % len(q.ring)
	q.count--

	if len(q.ring) > leastCapacity && q.count <= len(q.ring)/4 {
		q.resize(len(q.ring) / 2)
	}
	return item, nil
}

// Rotate moves the first n items to the back.
func (q *Queue) Rotate(n int) error {
	if n <= 0 || n >= q.count {
		return errors.New("nothing to rotate")
	}
	q.want = append(q.want[n:], q.want[:n]...)

	// A full ring only needs another head.
	if q.count == len(q.ring) {
		capacity := len(q.ring)
		if q.bug == 2 {
			capacity = min(capacity, 2*leastCapacity)
		}
		q.head = (q.head + n) % capacity
		return nil
	}

	for range n {
		*q.at(q.count) = *q.at(0)
		q.head = (q.head + 1) % len(q.ring)
	}
	return nil
}

// InvariantItems reports whether the ring has the right items.
func (q *Queue) InvariantItems() error {
	if q.count != len(q.want) {
		return fmt.Errorf("the queue has %d items, want %d", q.count, len(q.want))
	}
	for i, want := range q.want {
		if got := *q.at(i); got != want {
			return fmt.Errorf("item %d is %d, want %d", i, got, want)
		}
	}
	return nil
}
