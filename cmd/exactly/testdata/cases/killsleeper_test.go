package cases

import (
	"context"
	"os/exec"
	"testing"
	"time"
)

// Correct: the context kills the child after a second.
func TestKillEndsSleep(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	began := time.Now()
	err := exec.CommandContext(ctx, "sleep", "100").Run()
	if took := time.Since(began); took > 30*time.Second {
		t.Fatalf("took %v: %v", took.Round(time.Second), err)
	}
}
