// Package bbolt stands in for a database that package library knows.
package bbolt

import (
	"math/rand"
	"time"
)

func Read(m map[int]bool) (now time.Time, random int64, order []int) {
	for k := range m {
		order = append(order, k)
	}
	return time.Now(), rand.Int63(), order
}

func Until(deadline time.Time) time.Duration { return time.Until(deadline) }

func Update(callback func()) { callback() }
