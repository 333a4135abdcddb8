package state

import (
	"math/big"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
)

// A sync.Map often has a lock or a counter for each key, whose type no field has.
func TestStandardTypesInSyncMap(t *testing.T) {
	counter := new(atomic.Int64)
	counter.Store(7)
	values := []any{new(sync.Mutex), new(sync.RWMutex), new(sync.WaitGroup), new(sync.Once), counter, big.NewInt(9)}

	config := own
	config.TypesByString = func(name string) (types []reflect.Type) {
		for _, v := range values {
			if reflect.TypeOf(v).String() == name {
				types = append(types, reflect.TypeOf(v))
			}
		}
		return types
	}

	var old, next onlyA[sync.Map]
	load := upgrade(t, config, &old, func() {
		for i, v := range values {
			old.a.Store([16]byte{byte(i)}, v)
		}
		old.a.Store("semaphore", make(chan struct{}, 3))
	})
	if err := load(&next); err != nil {
		t.Fatal(err)
	}

	for i, want := range values {
		if got, _ := next.a.Load([16]byte{byte(i)}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, want %#v", got, want)
		}
	}
	if got, _ := next.a.Load("semaphore"); cap(got.(chan struct{})) != 3 {
		t.Error("the channel has another capacity")
	}
}

func TestHeldLockInSyncMap(t *testing.T) {
	var old, next onlyA[sync.Map]
	load := upgrade(t, own, &old, func() {
		lock := new(sync.Mutex)
		lock.Lock()
		old.a.Store(1, lock)
	})
	expectError(t, load(&next), "is in use between messages")
}
