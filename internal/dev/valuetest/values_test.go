//go:build cgo

package valuetest

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/dev/valuetest/sample"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/client"
)

var seed = flag.Uint64("seed", 1, "the seed of the generated types")

const typeCount, valuesPerType = 200, 15

// subject is a generated type. The program has the methods PutN and GetN for the subject with the index N.
type subject struct {
	expression, declarations string
	isRisky, isRefused       bool
}

func newSubjects() []subject {
	m := &typeMaker{Rand: rand.New(rand.NewPCG(*seed, 0))}
	subjects := make([]subject, typeCount)
	for i := range subjects {
		m.isRisky = i%2 == 1
		m.declarations.Reset()
		subjects[i] = subject{expression: m.newType(1 + i/2%3), isRisky: m.isRisky}
		subjects[i].declarations = m.declarations.String()
	}
	return subjects
}

func TestValuesArriveOrFail(t *testing.T) {
	longtest.Require(t, "builds a module with hundreds of methods")
	subjects, dir := newSubjects(), newModule(t)
	generateClient(t, dir, subjects)
	outcomes := runClient(t, dir, subjects, "http://"+startProgram(t, dir).HTTPAddr())

	counts := map[string]int{}
	for _, o := range outcomes {
		number, _ := strconv.Atoi(o.Method[len("Put"):])
		s, kind := subjects[number], "equal"
		switch {
		case o.Error != "":
			kind = "failed"
		case o.Got != o.Sent:
			kind = "changed"
		}
		counts[kind]++

		// Without the second condition, a client that always failed would pass.
		failsNeedlessly := kind == "failed" && !s.isRisky && !sample.IsHard(o.Seed)
		if kind == "changed" || failsNeedlessly {
			t.Fatalf("-seed=%d: %s, value %d, is %s %s\nsent %s\ngot  %s\n%s\n%s", *seed, o.Method, o.Seed, kind, o.Error,
				o.Sent, o.Got, s.expression, s.declarations)
		}
	}

	t.Log(counts)
	if len(outcomes) < typeCount*valuesPerType*3/2 || counts["failed"] == 0 {
		t.Errorf("-seed=%d: too few values of some outcome: %v", *seed, counts)
	}
}

// newModule returns the directory of a module that has a copy of package sample.
func newModule(t *testing.T) string {
	files := map[string]string{"go.mod": "module example.com/values\n\ngo 1.24\n"}
	for _, name := range []string{"sample/types.go", "sample/value.go", "sample/compare.go"} {
		text, err := os.ReadFile(name)
		check(t, err)
		files[name] = string(text)
	}
	return testfiles.Write(t, files)
}

func check(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

const programHead = `package values
import ("math/big"; "net/netip"; "time"; "example.com/values/sample")
var _ = []any{big.Int{}, netip.Addr{}, time.Time{}}
//lockstep:accept lossy: sample.Secret // no value has its unexported data
type Program struct{ calls int }
func New() *Program { return new(Program) }
`

func writeProgram(t *testing.T, dir string, subjects []subject) {
	text := programHead
	for i, s := range subjects {
		text += fmt.Sprintf("%[3]stype T%[1]d = %[2]s\n"+
			"func (*Program) Put%[1]d(v T%[1]d) string { return sample.Describe(v) }\n"+
			"func (*Program) Get%[1]d(seed uint64) T%[1]d { return sample.Make[T%[1]d](seed) }\n",
			i, s.expression, s.declarations)
	}
	check(t, os.WriteFile(filepath.Join(dir, "program.go"), []byte(text), 0o644))
}

// generateClient marks the subjects whose methods the build leaves out.
func generateClient(t *testing.T, dir string, subjects []subject) {
	writeProgram(t, dir, subjects)
	written, _, err := gobuild.Client{Dir: filepath.Join(dir, "client"), Program: "values"}.Write(t.Context(), dir)
	check(t, err)
	text, err := os.ReadFile(written.File)
	check(t, err)
	for i := range subjects {
		for _, verb := range []string{"Put", "Get"} {
			subjects[i].isRefused = subjects[i].isRefused || !bytes.Contains(text, fmt.Appendf(nil, ") %s%d(", verb, i))
		}
	}
}

// startProgram installs the program on a new node.
func startProgram(t *testing.T, dir string) *node.Node {
	built, err := gobuild.Build(t.Context(), dir, gobuild.Options{Cache: testcache.Builds()})
	check(t, err)

	port, err := node.Reserve()
	check(t, err)
	t.Cleanup(func() { port.Close() })
	n, err := node.Start(node.Config{ID: "n1", ClusterID: "values", DataDir: t.TempDir(),
		Peers: []node.Peer{{ID: "n1", Raft: port.Addr, HTTP: "127.0.0.1:0"}}})
	check(t, err)
	t.Cleanup(func() { n.Stop() })

	c, err := client.New(client.Config{Addresses: []string{n.HTTPAddr()}, Timeout: 10 * time.Minute})
	check(t, err)
	defer c.Close()
	_, err = c.Install(t.Context(), "values", built.Wasm, nil)
	check(t, err)
	return n
}

const callerTemplate = `package main
import ("example.com/values"; "example.com/values/client"; "example.com/values/sample")
func main() {
	c, err := client.New(client.Config{URLs: []string{%q}})
	if err != nil { panic(err) }
	%s
}`

func runClient(t *testing.T, dir string, subjects []subject, url string) (outcomes []sample.Outcome) {
	var calls strings.Builder
	for i, s := range subjects {
		if !s.isRefused {
			fmt.Fprintf(&calls, "sample.Compare[values.T%[1]d](%[1]d, %d, c.Put%[1]d, c.Get%[1]d)\n", i, valuesPerType)
		}
	}
	caller := filepath.Join(dir, "caller")
	check(t, os.Mkdir(caller, 0o755))
	check(t, os.WriteFile(filepath.Join(caller, "main.go"), fmt.Appendf(nil, callerTemplate, url, &calls), 0o644))

	var stderr bytes.Buffer
	run := exec.CommandContext(t.Context(), "go", "run", ".")
	run.Dir = caller
	run.Stderr = &stderr
	out, err := run.Output()
	if err != nil {
		t.Fatalf("%v: %.4000s", err, &stderr)
	}

	for line := range bytes.Lines(out) {
		var o sample.Outcome
		check(t, json.Unmarshal(line, &o))
		outcomes = append(outcomes, o)
	}
	return outcomes
}
