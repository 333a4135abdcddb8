package fsmcmd

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// withReaders returns a result with a field difference for each field, after AddReaders.
func withReaders(t *testing.T, dir string, isOfTest bool, fields ...string) *runner.Result {
	r := &runner.Result{UsesLockstepFSM: isOfTest}
	for _, name := range fields {
		r.Violations = append(r.Violations,
			&runner.Failure{Canister: "gate", Confirmed: true, Field: &runner.Field{Name: name}})
	}

	c := &cobra.Command{}
	c.SetContext(t.Context())
	AddReaders(c, r, map[string]string{"gate": dir})
	return r
}

func TestReadersOfBothEngines(t *testing.T) {
	longtest.Require(t, "runs the go command")
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":       {Data: []byte("module example.com/gate\ngo 1.26")},
		"hall/hall.go": {Data: []byte("package hall\ntype Hall struct{ N int }\nfunc Of(h Hall) int { return h.N }")},
		"gate_test.go": {Data: []byte("package gate\nfunc scans(g Gate) int { return g.scans }")},
		"gate.go": {Data: []byte(`package gate
			import "example.com/gate/hall"
			type Gate struct{ hall.Hall; scans int }
			func New() *Gate { return &Gate{} }
			func (g *Gate) Scan() {
				g.scans += g.N
				println(g.N)
				if g.N > 0 && g.N < 9 {
				}
			}`)},
	})
	if err != nil {
		t.Fatal(err)
	}

	const want = `gate.go:8       Scan: if g.N > 0 && g.N < 9 {
hall/hall.go:3  func Of(h Hall) int { return h.N }
gate.go:6       Scan: g.scans += g.N
no line reads it by name, but a copy or an encoder of its struct may`
	for _, isOfTest := range []bool{false, true} {
		var lines []string
		r := withReaders(t, dir, isOfTest, "hall.Hall.N", "Gate.scans", "the state")
		for _, row := range r.Violations {
			lines = append(lines, row.Remarks()...)
		}
		if got := strings.Join(lines, "\n"); got != want {
			t.Errorf("native: %t, notes: %q, lines:\n%s", isOfTest, r.Notes, got)
		}
	}
}

func TestReadersWithoutSourceAreUnknown(t *testing.T) {
	r := withReaders(t, t.TempDir(), false, "Gate.scans")
	if remarks := r.Violations[0].Remarks(); len(r.Notes) != 1 || remarks != nil {
		t.Errorf("want only a note: %q, %q", r.Notes, remarks)
	}
}
