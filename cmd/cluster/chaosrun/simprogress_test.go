package chaosrun

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestSimProgress(t *testing.T) {
	p := simProgress{path: filepath.Join(t.TempDir(), "history"), length: 8 * time.Second}
	applied := `{"at":3200000000,"kind":"applied","node":1,"term":2,"index":9,"round":7,"root":"` +
		strings.Repeat("ab", 32) + `"}` + "\n"
	history := ""
	for _, step := range []struct{ added, want string }{
		{`{"format":2,"replicas":3}` + "\n", "starting the simulation"},
		{strings.Repeat(applied, 500) + `{"at":8500000000,"ki`, "simulated 3.2s of 8s, round 7"},
		{`nd":"ended"}` + "\n", "simulated 8.5s, round 7: recovery and final checks"},
	} {
		history += step.added
		if err := os.WriteFile(p.path, []byte(history), 0o644); err != nil {
			t.Fatal(err)
		}
		if p.update(); p.String() != step.want {
			t.Errorf("got %q, want %q", &p, step.want)
		}
	}
}
