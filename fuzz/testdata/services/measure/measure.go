// Package measure counts the steps of a rapid test, for the command compare.
package measure

import (
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"

	"pgregory.net/rapid"
)

var steps atomic.Uint64

// An interrupted test prints its count in the form of cluster fuzz --json.
func init() {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	go func() {
		<-interrupted
		fmt.Printf("{\"steps\": %d}\n", steps.Load())
		os.Exit(2)
	}()
}

// Repeat is like t.Repeat, and counts the actions that were not skipped. The check of the invariants is no step.
func Repeat(t *rapid.T, actions map[string]func(*rapid.T)) {
	for name, action := range actions {
		if name != "" {
			actions[name] = func(t *rapid.T) {
				action(t)
				steps.Add(1)
			}
		}
	}
	t.Repeat(actions)
}
