// Package app reads the sources. Its tests run in a binary with the hooks, and name the lines of this file.
package app

import (
	"math/rand"
	"time"
)

func now() time.Time { return time.Now() }

func later() time.Time { return time.Now() }

func random() int64 { return rand.Int63() }

func order(m map[int]bool) (keys []int) {
	for k := range m {
		keys = append(keys, k)
	}
	return keys
}

func fail() { panic("failed") }

// throughC calls f, from C if cgo is enabled.
var throughC = func(f func()) { f() }
