package image

import (
	"reflect"
	"sync"
	"sync/atomic"
	"time"
)

// locks holds the mutexes that a memory walk has locked. A machine may have background goroutines that write between
// commands, so the walk must hold their locks to read safely.
type locks struct {
	// skipBusy is set in the last attempt at a walk, which goes on without a mutex that stays locked.
	skipBusy bool
	// held has the pointers to the locked mutexes.
	held map[any]bool
	// undo has the functions that unlock them.
	undo []func()
}

// lockField is a field of a struct that is a mutex.
type lockField struct {
	index int
	// stuck is set once a walk has given up on the mutex, as on a lock that is held from Snapshot to Release. Later
	// walks wait only briefly for it, since a search takes thousands.
	stuck atomic.Bool
}

// lockBusy is the panic value that aborts a memory walk when a mutex stays locked. The walk must release its locks and
// start again, since the mutex's owner may be waiting for one of them.
type lockBusy struct{}

const (
	lockTries = 20 // attempts at a walk; the last one does without a mutex that stays locked
	lockWait  = 50 // attempts at one mutex, 0.2 ms apart
)

// take locks the mutex v, the value of f, until release is called. It may panic with lockBusy if v stays locked.
func (l *locks) take(v reflect.Value, f *lockField) {
	if v.Kind() != reflect.Pointer {
		v = v.Addr()
	}
	if v.IsNil() || l.held[v.Interface()] {
		return
	}

	try, undo := func() bool { return true }, func() {}
	switch mu := v.Interface().(type) {
	case *sync.Mutex:
		try, undo = mu.TryLock, mu.Unlock
	case *sync.RWMutex:
		try, undo = mu.TryRLock, mu.RUnlock
	}
	for n := 0; !try(); n++ {
		switch {
		case n < lockWait:
			time.Sleep(200 * time.Microsecond)
		case l.skipBusy || f.stuck.Load():
			f.stuck.Store(true)
			return
		default:
			panic(lockBusy{})
		}
	}

	if l.held == nil {
		l.held = map[any]bool{}
	}
	l.held[v.Interface()] = true
	l.undo = append(l.undo, undo)
}

func (l *locks) release() {
	for _, undo := range l.undo {
		undo()
	}
	l.undo, l.held = nil, nil
}

// retryWalk calls walk until it completes without a panic with lockBusy. It tells walk which attempt is the last,
// since a lock may be held forever, for example after a panic.
func retryWalk(walk func(isLast bool)) {
	for n := range lockTries {
		if !hitsBusyLock(func() { walk(n == lockTries-1) }) {
			return
		}
		time.Sleep(time.Duration(n) * time.Millisecond)
	}
}

// hitsBusyLock calls walk, and reports whether it has panicked with lockBusy.
func hitsBusyLock(walk func()) (was bool) {
	defer func() {
		if p := recover(); p != nil {
			if _, was = p.(lockBusy); !was {
				panic(p)
			}
		}
	}()
	walk()
	return false
}

func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}
