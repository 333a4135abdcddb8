package cases

import (
	"sync"
	"testing"
)

// Two goroutines take two locks in opposite orders. The test does not wait for them.
func TestLocks(t *testing.T) {
	var a, b sync.Mutex
	both := func(x, y *sync.Mutex) {
		x.Lock()
		y.Lock()
		y.Unlock()
		x.Unlock()
	}
	go both(&a, &b)
	go both(&b, &a)
}

// The slower sender waits for ever.
func TestFirstAnswer(t *testing.T) {
	c := make(chan int)
	go func() { c <- 1 }()
	go func() { c <- 2 }()
	<-c
}

// This one ends by itself and must not be accused.
func TestNoLeak(t *testing.T) {
	c := make(chan int, 2)
	go func() { c <- 1 }()
	go func() { c <- 2 }()
	<-c
}
