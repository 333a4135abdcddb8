//go:build linux && amd64

package main

import (
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
)

// probeTracing runs this binary under the tracer, without any test.
var probeTracing = sync.OnceValue(func() error {
	r, err := exact.Start(exec.Command(os.Args[0], "-test.run=^$"), exact.Options{})
	if err != nil {
		return err
	}
	return r.Wait()
})

func needTracing(t *testing.T) {
	t.Helper()
	facility.Require(t, probeTracing(), facility.Ptrace)
}
