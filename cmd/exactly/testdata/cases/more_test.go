// Package cases has tests for exactly to run. Some are broken on purpose.
package cases

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var (
	jobs   = make(chan func())
	ids    = make(chan int)
	global sync.Mutex
	idle   = sync.NewCond(new(sync.Mutex))
)

// Correct: these goroutines are meant to live as long as the process.
func TestImmortals(t *testing.T) {
	go func() {
		for job := range jobs {
			job()
		}
	}()
	go func() {
		for id := 0; ; id++ {
			ids <- id
		}
	}()
	go func() { idle.L.Lock(); idle.Wait() }()
	go func() { select {} }()
	for range 2 { // one of them always waits for the lock
		go func() {
			for {
				global.Lock()
				time.Sleep(5 * time.Second)
				global.Unlock()
			}
		}()
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGUSR2)
	go func() { <-ctx.Done() }()
	late := make(chan int)
	go func() { <-late }()
	time.AfterFunc(time.Hour, func() { close(late) })
	response, err := http.Get(httptest.NewServer(http.NotFoundHandler()).URL)
	if err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, response.Body)
	jobs <- func() { <-ids }
}

// The lock stays reachable, so the collector does not see this leak.
func TestGlobalLock(t *testing.T) {
	global.Lock()
	go global.Lock()
}

// The sender blocks only after the test has ended.
func TestLateLeak(t *testing.T) {
	go func() { time.Sleep(500 * time.Millisecond); make(chan int) <- 1 }()
}

// Correct: it takes long, but ends.
func TestLongWait(t *testing.T) {
	done := make(chan int)
	go func() {
		for range 1500 {
			time.Sleep(20 * time.Millisecond)
		}
		close(done)
	}()
	<-done
}

// It never ends, and is never blocked for good.
func TestEndless(t *testing.T) {
	for {
		time.Sleep(time.Millisecond)
	}
}

// Correct: it needs a server of the host, and would skip without it.
func TestNeighbour(t *testing.T) {
	c, err := net.Dial("tcp", os.Getenv("NEIGHBOUR"))
	if err != nil {
		t.Skip(err)
	}
	c.Close()
}

// Correct: it needs the host's network, but does not connect to anything.
func TestSameNetwork(t *testing.T) {
	if own, _ := os.Readlink("/proc/self/ns/net"); own != os.Getenv("NETWORK") {
		t.Fatal(own)
	}
}

// It is blocked for good, while a ticker keeps the program from ever being idle.
func TestNeverIdle(t *testing.T) {
	go func() {
		for range time.Tick(time.Nanosecond) {
		}
	}()
	<-make(chan int)
}

// Correct: it waits for another thread without a system call.
func TestYields(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	var done atomic.Bool
	time.AfterFunc(time.Millisecond, func() { done.Store(true) })
	for !done.Load() {
		runtime.Gosched()
	}
}
