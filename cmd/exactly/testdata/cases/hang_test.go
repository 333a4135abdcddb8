package cases

import (
	"net"
	"sync"
	"testing"
	"time"
)

// TestBare deadlocks in some orders.
func TestBare(t *testing.T) {
	var a, b sync.Mutex
	var wg sync.WaitGroup
	both := func(x, y *sync.Mutex) {
		x.Lock()
		y.Lock()
		y.Unlock()
		x.Unlock()
	}
	wg.Go(func() { both(&a, &b) })
	wg.Go(func() { both(&b, &a) })
	wg.Wait()
}

func TestWithListener(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go l.Accept()
	TestBare(t)
}

func TestWithTicker(t *testing.T) {
	go func() {
		for range time.Tick(10 * time.Millisecond) {
		}
	}()
	TestBare(t)
}
