package gotest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// scenarioOf returns a scenario for the package in dir. Each call is "METHOD (ARGUMENTS)", a second after the last.
func scenarioOf(t *testing.T, dir, property string, calls ...string) Scenario {
	t.Helper()
	var did string
	err := gobuild.Open(t.Context(), dir, gobuild.Flags{}, func(_ context.Context, pkg *gobuild.Package) error {
		did = pkg.Candid
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	d, err := candid.Parse(did)
	if err != nil {
		t.Fatal(err)
	}

	scenario := Scenario{Description: "it is \"bad\"\n*/ \x1b", Property: property,
		Start: time.Date(2026, 1, 1, 0, 0, 0, 1, time.UTC)}
	for i, call := range calls {
		method, text, _ := strings.Cut(call, " ")
		arg, err := candid.Encode(text, d.Methods[method].Args)
		if err != nil {
			t.Fatal(err)
		}
		scenario.Calls = append(scenario.Calls, ScenarioCall{Step: i + 1, Method: method, Arg: arg,
			Time: scenario.Start.Add(time.Duration(i) * time.Second)})
	}
	return scenario
}

// goIn runs the go command in a copy of files that has the test too.
func goIn(t *testing.T, files map[string]string, test *NativeTest, args ...string) (string, error) {
	files = maps.Clone(files)
	files[test.File] = string(test.Source)
	cmd := exec.Command("go", args...)
	cmd.Dir = testfiles.Write(t, files)
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// wantLogged checks that the output of a generated test has a logged line for each pattern.
func wantLogged(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)_test\.go:\d+: ` + pattern + `$`).MatchString(output) {
			t.Errorf("no line matches %s:\n%s", pattern, output)
		}
	}
}

// requireRun skips if the host has no sandbox for a generated test.
func requireRun(t *testing.T, test *NativeTest) {
	t.Helper()
	if test.NotRun != "" {
		facility.Skip(t, test.NotRun, facility.Sandbox)
	}
}

// timedProgram has a bug behind a timeout. It has a goroutine that never ends, an old version of Go, a test of its own,
// and names that a generated test likes to use.
var timedProgram = map[string]string{
	"go.mod": "module timed\ngo 1.21\n",
	"a.go": `package timed

import ("errors"; clock "time")

type check int
var time, s = 1, 2

type T struct{ since clock.Time; late bool }

func New() (*T, error) { go func() { select {} }(); return &T{}, nil }
func (t *T) Note(text string) error { return nil }
func (t *T) Begin(c check) { t.since = clock.Now() }
func (t *T) End() bool { t.late = clock.Since(t.since) == clock.Second; return t.late }
func (t *T) InvariantOnLinux() error {
	if t.late { return errors.New("late") }
	return nil
}
`,
	"a_test.go": "package timed\nimport \"testing\"\nfunc TestOnLinux2(t *testing.T) {}\n",
}

func TestNativeTestFailsOnTheBugOnly(t *testing.T) {
	longtest.Require(t, "links test binaries")
	dir := testfiles.Write(t, timedProgram)
	scenario := scenarioOf(t, dir, "invariant_on_linux", `note ("%d")`, `note ("")`, "begin (3)", "end ()")
	scenario.Calls[1].Times = 2
	test, err := WriteTest(t.Context(), dir, gobuild.Flags{}, scenario)
	if err != nil {
		t.Fatal(err)
	}
	requireRun(t, test)
	if test.Failed != test.Runs || test.Runs == 0 || test.File != "on_linux3_test.go" {
		t.Fatalf("%s fails %d of %d times:\n%s", test.File, test.Failed, test.Runs, test.Source)
	}
	if entries, _ := os.ReadDir(dir); len(entries) != len(timedProgram) {
		t.Errorf("the package now has %v", entries)
	}

	if output, err := goIn(t, timedProgram, test, "vet", "."); err != nil {
		t.Errorf("go vet: %s\n%s", output, test.Source)
	}
	fixed := maps.Clone(timedProgram)
	fixed["a.go"] = strings.Replace(fixed["a.go"], "== clock.Second", "== clock.Hour", 1)
	output, err := goIn(t, fixed, test, "test", "-v", ".")
	if err != nil || !strings.Contains(output, "PASS: "+test.Func) {
		t.Errorf("after the fix: %s\n%s", output, test.Source)
	}
	wantLogged(t, output, `step 1: Note\("%d"\) → ok`, `step 2: Note\(""\), 2 times`, `step 3: Begin\(3\) → ok`,
		`step 4: End\(\) → false`)
}

// literalProgram panics if its arguments have the values below.
var literalProgram = map[string]string{
	"go.mod":         "module literal\ngo 1.24\n",
	"other/other.go": "package other\ntype Level int\nconst High Level = 2\ntype Pair struct{ A, B int }\n",
	"a.go": `package literal

import ("context"; "math"; "math/big"; "net/netip"; "reflect"; "time"; "literal/other")

type T struct{}
type op string
const put op = "put"
type base struct{ ID uint64 }
type All struct {
	base
	Op     op
	Level  other.Level
	Count  *int8
	Pair   *other.Pair
	Pairs  []other.Pair
	Bytes  []byte
	Array  [3]int16
	Map    map[string][]bool
	Time   time.Time
	Far    time.Time
	Wait   time.Duration
	Addr   netip.Addr
	Big    *big.Int
	Small  float32
	Inf    float32
	Nested **string
	None   *int
}

func New() *T { return &T{} }

func (*T) Take(ctx context.Context, got All, zero, nan float64, rest ...int) {
	count, text := int8(-3), "\x00\"ü"
	pointer := &text
	want := All{base{math.MaxUint64}, put, other.High, &count, &other.Pair{B: 1}, []other.Pair{{A: 1}, {}}, []byte{0, 255},
		[3]int16{7}, map[string][]bool{"k": {true}, "": {}}, time.Unix(5, 6).UTC(), time.Unix(1<<50, 0).UTC(),
		-time.Second - 1, netip.MustParseAddr("::1"), big.NewInt(-12), 0.1, float32(math.Inf(-1)), &pointer, nil}
	if ctx != nil && reflect.DeepEqual(got, want) && math.Signbit(zero) && nan != nan && len(rest) == 2 {
		panic("equal")
	}
}
`,
}

const literalCall = `take (record {
	base = record { id = 18446744073709551615 }; op = "put"; level = 2; count = opt -3; pair = opt record { a = 0; b = 1 };
	pairs = vec { record { a = 1; b = 0 }; record { a = 0; b = 0 } }; bytes = blob "\00\ff"; array = vec { 7 };
	map = vec { record { "k"; vec {} }; record { ""; vec {} }; record { "k"; vec { true } } };
	time = record { "time.sec" = 5; "time.nsec" = 6 }; far = record { "time.sec" = 1125899906842624; "time.nsec" = 0 };
	wait = record { "time.Duration" = -1000000001 }; addr = "::1"; big = opt "-12"; small = 0.1; inf = 1.25;
	nested = opt opt "\00\"ü"; none = null }, 2.5, 3.5, vec { 1; 2 })`

func TestLiteralsHaveTheDecodedValues(t *testing.T) {
	longtest.Require(t, "links test binaries")
	dir := testfiles.Write(t, literalProgram)
	scenario := scenarioOf(t, dir, "", literalCall)

	// Candid's text has no infinity, negative zero or NaN.
	arg := &scenario.Calls[0].Arg
	for _, pair := range [][2]any{{float32(1.25), float32(math.Inf(-1))}, {2.5, math.Copysign(0, -1)}, {3.5, math.NaN()}} {
		old, _ := binary.Append(nil, binary.LittleEndian, pair[0])
		special, _ := binary.Append(nil, binary.LittleEndian, pair[1])
		*arg = bytes.Replace(*arg, old, special, 1)
	}

	test, err := WriteTest(t.Context(), dir, gobuild.Flags{}, scenario)
	if err != nil {
		t.Fatal(err)
	}
	requireRun(t, test)
	source := string(test.Source)
	if test.Failed != test.Runs || test.Func != "TestPanicInTake" {
		t.Errorf("%s fails %d of %d times:\n%s", test.Func, test.Failed, test.Runs, source)
	}
	if !strings.Contains(source, "Op: put, Level: other.High") || strings.Contains(source, "None") {
		t.Errorf("want constants by name, and no zero fields:\n%s", source)
	}
	if output, err := goIn(t, literalProgram, test, "vet", "."); err != nil {
		t.Errorf("go vet: %s\n%s", output, source)
	}
}

func TestNoTestForAHiddenType(t *testing.T) {
	longtest.Require(t, "compiles a package")
	dir := testfiles.Write(t, map[string]string{
		"go.mod":         "module hidden\ngo 1.24\n",
		"other/other.go": "package other\ntype inner struct{ A int }\ntype Outer struct{ In inner }\n",
		"a.go": "package hidden\nimport \"hidden/other\"\ntype T struct{}\nfunc New() *T { return &T{} }\n" +
			"func (*T) Take(other.Outer) { panic(1) }\n",
	})
	scenario := scenarioOf(t, dir, "", `take (record { in = record { a = 1 } })`)
	_, err := WriteTest(t.Context(), dir, gobuild.Flags{}, scenario)
	if err == nil || !strings.Contains(err.Error(), "inner") || strings.Contains(err.Error(), filepath.Dir(dir)) {
		t.Errorf("got %v, want an error that names the type", err)
	}
}

// writeJournalTest writes a test for a program that writes to a file outside its package: while it is initialized, and
// in a method that panics if it cannot. The file must not come to exist.
func writeJournalTest(t *testing.T) (test *NativeTest, journal string) {
	longtest.Require(t, "links test binaries")
	journal = filepath.Join(t.TempDir(), "journal")
	dir := testfiles.Write(t, map[string]string{
		"go.mod": "module journal\ngo 1.24\n",
		"a.go": fmt.Sprintf(`package journal
import "os"
type T struct{}
func write() error { return os.WriteFile(%q, nil, 0o600) }
func init() { write() }
func New() *T { return &T{} }
func (*T) Take() { if err := write(); err != nil { panic(err) } }
`, journal)})

	test, err := WriteTest(t.Context(), dir, gobuild.Flags{}, scenarioOf(t, dir, "", "take ()"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(journal); err == nil {
		t.Error("the test has written a file on the host")
	}
	return test, journal
}

func TestADeniedWriteConfirmsNothing(t *testing.T) {
	test, journal := writeJournalTest(t)
	requireRun(t, test)
	if test.Failed != 0 || test.Denied != "write "+journal {
		t.Errorf("the test has failed %d times, and was denied %q", test.Failed, test.Denied)
	}
}

func TestNoRunWithoutASandbox(t *testing.T) {
	runSandboxed = func(context.Context, sandbox.Command) (sandbox.Result, error) {
		return sandbox.Result{}, sandbox.ErrUnavailable
	}
	defer func() { runSandboxed = sandbox.Run }()

	if test, _ := writeJournalTest(t); test.Runs != 0 || test.NotRun == "" || len(test.Source) == 0 {
		t.Errorf("got %+v, want a test that has not run", test)
	}
}
