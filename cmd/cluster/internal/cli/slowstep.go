package cli

import (
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"
)

// slowAfter is how long a step takes before SlowStep mentions it.
const slowAfter = 2 * time.Second

// SlowSteps returns SlowStep for the command c.
func SlowSteps(c *cobra.Command) func(step string) (done func()) {
	return func(step string) func() { return SlowStep(c, step) }
}

// ShowStep announces a step that has turned out slow: as the progress line, or without a terminal on standard error.
func ShowStep(c *cobra.Command, step string) {
	if p, ok := c.Context().Value(progressKey{}).(*progress); ok {
		p.set(step)
		return
	}
	Printf(c.ErrOrStderr(), "%s …\n", step)
}

// SlowStep covers a step that may take long, until done is called. On a terminal it is the progress line. Elsewhere, a
// step that turns out slow prints one line on standard error, so that a CI log explains the wait.
func SlowStep(c *cobra.Command, step string) (done func()) {
	if p, ok := c.Context().Value(progressKey{}).(*progress); ok {
		before := p.set(step)
		return func() { p.set(before) }
	}
	var printing sync.WaitGroup
	printing.Add(1)
	timer := time.AfterFunc(slowAfter, func() {
		defer printing.Done()
		fmt.Fprintln(c.ErrOrStderr(), step+" …")
	})
	return sync.OnceFunc(func() {
		if !timer.Stop() {
			printing.Wait()
		}
	})
}
