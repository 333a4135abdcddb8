package fsmtest

import (
	"reflect"
	"sync"
	"time"
)

// locks holds the mutexes that a memory walk has locked. A machine may have background goroutines that write between
// commands, so the walk must hold their locks to read safely.
type locks struct {
	ignore bool
	held   map[any]bool
	undo   []func()
}

// busy aborts a walk whose next lock is taken. The owner may be waiting for a lock that the walk holds.
type busy struct{}

const (
	lockTries = 20 // of a walk
	lockWait  = 50 // looks at one lock, a fifth of a millisecond apart
)

// take locks a mutex until release.
func (l *locks) take(v reflect.Value) {
	if v.Kind() != reflect.Pointer {
		v = v.Addr()
	}
	if l.ignore || v.IsNil() || l.held[v.Interface()] {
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
		if n == lockWait {
			panic(busy{})
		}
		time.Sleep(200 * time.Microsecond)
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

// attempts calls walk until it acquires all locks. Eventually it ignores locks, since one may be held forever, for
// example after a panic.
func attempts(walk func(ignoreLocks bool)) {
	for n := range lockTries {
		if !interrupted(func() { walk(n == lockTries-1) }) {
			return
		}
		time.Sleep(time.Duration(n) * time.Millisecond)
	}
}

func interrupted(walk func()) (was bool) {
	defer func() {
		if p := recover(); p != nil {
			if _, was = p.(busy); !was {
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
