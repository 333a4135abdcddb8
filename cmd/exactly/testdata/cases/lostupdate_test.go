package cases

import (
	"sync"
	"testing"
)

type account struct {
	mu sync.Mutex
	n  int
}

func (a *account) get() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.n
}

func (a *account) set(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.n = n
}

func TestOther(t *testing.T) {
	var a account
	a.set(3)
	// EDIT
	if a.get() != 3 {
		t.Fatal("wrong")
	}
}

func TestLostUpdate(t *testing.T) {
	var a account
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			n := a.get()
			a.set(n + 1)
		})
	}
	wg.Wait()
	// LOG
	if a.n != 2 {
		t.Fatalf("got %d, want 2", a.n)
	}
}
