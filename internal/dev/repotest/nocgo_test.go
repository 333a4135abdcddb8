package repotest

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestTheClusterNeedsNoCgo: the simulated cluster and its dependencies build without cgo (DESIGN.md). It and
// the cgo-free page store also pass their tests. Nothing is downloaded.
func TestTheClusterNeedsNoCgo(t *testing.T) {
	longtest.Require(t, "builds the cluster once more")
	for _, args := range []string{
		"test -vet=off -count=1 ./memstore",
		"test -vet=off -count=1 -run=WithoutAnEngine ./chaos/sim",
		"vet ./chaos/sim/... ./node/... ./fsm ./memstore",
	} {
		t.Run("go "+args, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			command := exec.CommandContext(ctx, "go", strings.Fields(args)...)
			command.Env = append(os.Environ(), "GOPROXY=off", "CGO_ENABLED=0",
				"GOFLAGS=-mod=readonly -trimpath -gcflags=all=-dwarf=false '-ldflags=-s -w'")
			if out, err := command.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", strings.Join(command.Args, " "), err, out)
			}
		})
	}
}
