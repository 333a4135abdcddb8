// Package ledger has what needs the internals of Go's runtime: a closure, a timer and a deep recursion.
package ledger

import (
	"fmt"
	"os"
	"time"
)

type Ledger struct {
	entries map[string]int
	opened  time.Time
	label   func(int) string
}

func New(prefix string) *Ledger {
	return &Ledger{entries: map[string]int{}, opened: time.Now(),
		label: func(n int) string { return fmt.Sprint(prefix, n) }}
}

func (l *Ledger) Add() string {
	l.entries["added"]++
	return l.label(l.entries["added"])
}

func (l *Ledger) Age() string { return time.Since(l.opened).String() }

func (l *Ledger) Schedule() { time.AfterFunc(time.Hour, func() { l.entries["fired"]++ }) }

var args = fmt.Sprint(os.Args)

func (l *Ledger) Args() string { return args }

func (l *Ledger) Exit() { os.Exit(1) }

func (l *Ledger) Recurse(n int) int { return depth(n) }

//go:noinline
func depth(n int) int {
	if n == 0 {
		return 0
	}
	return depth(n-1) + 1
}
