// Package uncanceled has no function value that could end a goroutine.
package uncanceled

import "time"

type T struct {
	n       int
	changed func()
}

func New() *T {
	t := &T{}
	t.changed = func() { t.n++ }
	go func() {
		time.Sleep(time.Minute) // outlives
		t.n = 0
	}()
	t.changed()
	return t
}

func (t *T) Count() int { return t.n }
