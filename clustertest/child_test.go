package clustertest

import (
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

// The functions run only in the child, so this process's T does not fail.
func TestFailureInTheChildFailsTheTest(parent *testing.T) {
	for name, c := range map[string]struct {
		fail func(*testing.T, *Client)
		want string
	}{
		"cleanup": {want: "unmet", fail: func(t *testing.T, _ *Client) { t.Cleanup(func() { t.Error("unmet") }) }},
		"panic":   {want: "panic: unmet", fail: func(t *testing.T, _ *Client) { t.Cleanup(func() { panic("unmet") }) }},
		"parent":  {want: "unmet", fail: func(*testing.T, *Client) { parent.Error("unmet") }},
		"client":  {want: "unmet", fail: func(t *testing.T, c *Client) { t.Cleanup(func() { c.Fatal("unmet") }) }},
		"exit":    {want: "exit status 7", fail: func(t *testing.T, _ *Client) { t.Cleanup(func() { os.Exit(7) }) }},
	} {
		parent.Run(name, func(t *testing.T) {
			text := mustFail(t, counter(Simulated), func(client *Client) {
				client.Call("increment")
				c.fail(t, client)
			}, `^the simulation's process has failed`)
			if strings.Count(text, c.want) != 1 || strings.Contains(text, "saved:") {
				t.Errorf("want %q once, and no saved case", c.want)
			}
		})
	}
}

// checkLeaksInChild makes the simulation's process fail if the test leaves a goroutine there.
func checkLeaksInChild(t *testing.T) {
	if childOf == t.Name() {
		t.Cleanup(func() { goleak.VerifyNone(t) })
	}
}

func TestTheSimulationLeavesNoGoroutines(t *testing.T) {
	checkLeaksInChild(t)
	Run(t, counter(Simulated), increment)
}

func TestALeakInTheChildFailsTheTest(t *testing.T) {
	checkLeaksInChild(t)
	text := mustFail(t, counter(Simulated), func(c *Client) {
		go func() { <-make(chan int) }()
		c.Call("increment")
	}, `unexpected goroutines`, `created by .*TestALeakInTheChild`)
	if n := strings.Count(text, "created by"); n != 1 {
		t.Errorf("%d goroutines are blamed, want 1", n)
	}
}
