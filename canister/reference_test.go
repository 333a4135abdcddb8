package canister

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// referenceCommit is the last release in which wasmtime 44 counted the fuel.
const referenceCommit = "77f368f"

// TestOutcomesOfEngine44 compares outcomes, fuel, roots and refusals with those of referenceCommit. Stored rounds and
// clusters of mixed versions depend on their being equal.
//
// By default it compares a few cases with testdata/engine44.txt. LOCKSTEP_REFERENCE=N builds referenceCommit with this
// test in it, and compares N generated modules and the slow cases too. LOCKSTEP_REFERENCE=record lets that commit
// write the file again.
func TestOutcomesOfEngine44(t *testing.T) {
	mode := os.Getenv("LOCKSTEP_REFERENCE")
	seeds, _ := strconv.Atoi(mode)
	cases := referenceCases(seeds)
	if EngineVersion() == "wasmtime-44.0.0" {
		recordReference(t, cases)
		return
	}
	file := filepath.Join("testdata", "engine44.txt")
	if seeds > 0 {
		file = filepath.Join(t.TempDir(), "engine44.txt")
	}
	if mode != "" {
		runReference(t, file)
	}
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(recorded)), "\n")
	if len(want) != len(cases) {
		t.Fatalf("%s has %d cases, want %d", file, len(want), len(cases))
	}
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got, details := c.play(t, allEngines[i%len(allEngines)]); got != want[i] {
				t.Errorf("\n got %s\nwant %s\n%s", got, want[i], details)
			}
		})
	}
}

// runReference runs this test in a copy of referenceCommit, and copies its record to file.
func runReference(t *testing.T, file string) {
	const script = `git -C .. archive "$0" | tar -xC "$1"
cp reference*_test.go generate*_test.go "$1/canister"
go test -C "$1" -trimpath -vet=off -count=1 -timeout=0 -run TestOutcomesOfEngine44 ./canister
cp "$1/canister/engine44.txt" "$2"`
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script, referenceCommit, t.TempDir(), file)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("run %s: %v\n%s", referenceCommit, err, out)
	}
}

// recordReference is the part of the test that runs in referenceCommit.
func recordReference(t *testing.T, cases []referenceCase) {
	var record []byte
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			summary, _ := c.play(t, EngineConfig{})
			record = fmt.Appendln(record, summary)
		})
	}
	if err := os.WriteFile("engine44.txt", record, 0o644); err != nil {
		t.Fatal(err)
	}
}

type referenceCase struct {
	name string
	run  func(*transcript)
}

// play runs the case on an engine without a cache. It returns a line with a hash of the transcript, and the transcript.
func (c referenceCase) play(t *testing.T, engine EngineConfig) (summary, details string) {
	e, err := NewEngine(engine)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	x := &transcript{t: t, config: plainSetup().config(t), ends: make(map[string]int)}
	x.config.Engine, x.config.Rules = e, 2
	c.run(x)
	sum := sha256.Sum256(x.text)
	return fmt.Sprintf("%s %x %s", c.name, sum[:8], strings.TrimPrefix(fmt.Sprint(x.ends), "map")), string(x.text)
}

// transcript records everything about a case that replicas must agree on.
type transcript struct {
	t      *testing.T
	config Config
	text   []byte
	ends   map[string]int // number of steps by how they ended
}

func (x *transcript) note(end string, details ...any) {
	x.ends[end]++
	x.text = fmt.Appendln(x.text, end, details)
}

// valid reports whether a module is accepted, and records the refusal if not.
func (x *transcript) valid(wasm []byte) bool {
	p, err := x.config.Prepare(wasm)
	if err != nil {
		x.note("refused", err)
	} else if err = x.config.Engine.Validate(p); err != nil {
		x.note("invalid", err)
	}
	return err == nil
}

// run installs a module and calls each of its update methods with each argument.
func (x *transcript) run(wasm []byte, args ...string) {
	if !x.valid(wasm) {
		return
	}
	r, m := &rig{t: x.t, config: x.config}, compile(x.t, x.config, wasm)
	can, out, err := Install(x.config, m, r.env(), nil)
	if err != nil {
		x.t.Fatal(err)
	}
	if can == nil {
		x.note("not installed", out.Status, out.Fuel, out.Text)
		return
	}
	defer can.Close()
	r.Canister = can
	for _, arg := range args {
		for _, method := range m.Program.Updates {
			out := r.update(method, arg)
			x.note(out.Status.String(), method, out.Fuel, out.Text, out.Reply, r.root())
		}
	}
}
