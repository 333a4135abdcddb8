//go:build linux && amd64

package exact_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// TestExample stands for the example's Output comment, with which it could not skip on a host that denies tracing.
func TestExample(t *testing.T) {
	exact.NeedTracing(t)
	out, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = out
	Example()
	const want = "seed 1 repeats the output: true\nseed 2 repeats the output: false\n"
	if got, err := os.ReadFile(out.Name()); err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
