package gobuild

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const (
	hostMachine = `package a
import ("encoding/json"; "errors"; "io"; "m/raft")
type Command struct{ Op, Key string }
type store struct{ keys map[string]int }
func Open(dir string) (raft.FSM, error) { return &store{keys: map[string]int{}}, nil }
func (s *store) Apply(l *raft.Log) any {
	var c Command
	json.Unmarshal(l.Data, &c)
	switch c.Op {
	case "set":
		if c.Key == "" { return errors.New("no key") }
		s.keys[c.Key] = weigh(c.Key)
	case "delete":
		delete(s.keys, c.Key)
	}
	return nil
}
func (*store) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*store) Restore(io.ReadCloser) error { return nil }`

	hostRaft = `package raft
import "io"
type Log struct{ Data []byte }
type FSMSnapshot interface{ Persist(io.WriteCloser) error; Release() }
type FSM interface{ Apply(*Log) any; Snapshot() (FSMSnapshot, error); Restore(io.ReadCloser) error }`

	// hostTest begins a test file with a mock.
	hostTest = `package a
import ("testing"; "m/raft")
type mock struct{ raft.FSM }
var _ testing.TB
`
)

// writeHostModule writes a module with hostMachine, and further files.
func writeHostModule(t *testing.T, files map[string]string) string {
	longtest.Require(t, "compiles tests for the host")
	all := map[string]string{"go.mod": "module m\ngo 1.24", "raft/raft.go": hostRaft, "a.go": hostMachine,
		"weigh.go": "package a\nfunc weigh(string) int { return 1 }"}
	maps.Copy(all, files)
	return testfiles.Write(t, all)
}

func kindNames(kinds []raftfsm.Branch) (names []string) {
	for _, b := range kinds {
		names = append(names, b.Name)
	}
	return names
}

// inspectModule inspects a module of writeHostModule, in which a test opens the machine unless files has a_test.go.
func inspectModule(t *testing.T, files map[string]string) (*Inspection, error) {
	all := map[string]string{"a_test.go": hostTest + opens}
	maps.Copy(all, files)
	return Inspect(t.Context(), writeHostModule(t, all), InspectOptions{Scratch: t.TempDir()})
}

// summarize returns the machine, its appliers and kinds, the number of its forms, and what is local.
func summarize(found *Inspection) string {
	var appliers []string
	for _, m := range found.Appliers {
		appliers = append(appliers, m.Name())
	}
	forms := 0
	if found.Commands != nil {
		forms = len(found.Commands.Forms)
	}
	kinds := strings.ReplaceAll(fmt.Sprint(kindNames(found.Kinds())), `"`, "")
	return fmt.Sprintf("%s guess=%t %s %s forms=%d local=%s", found.Result.Name(), found.IsGuess, appliers, kinds, forms,
		found.Local)
}

const (
	opens = "func lockstepFSM(t testing.TB) raft.FSM { f, err := Open(t.TempDir()); if err != nil { t.Fatal(err) }; " +
		"return f }\n"
	// The third form is that of an unknown operation.
	wantStore = `^store guess=false \[store\] \[set delete\] forms=3 `
)

func TestInspect(t *testing.T) {
	const (
		external = "package a_test\nimport (\"testing\"; \"m/helper\"; \"m/raft\")\n"
		helper   = "package helper\nimport (a \"m\"; \"m/raft\")\nfunc Open() raft.FSM { f, _ := a.Open(\"\"); return f }"
		wrong    = `a_test.go:5: want func lockstepFSM\(t testing.TB\) raft.FSM`
	)
	router := strings.Replace(hostMachine, "var c Command", "return parts[l.Data[0]].Apply(l.Data[1:]) }\n"+
		"type part interface{ Apply([]byte) any }\ntype one struct{}\ntype two struct{}\nvar parts []part\n"+
		"func (one) Apply([]byte) any { return parts }\nfunc (two) Apply([]byte) any { return parts }\n"+
		"func (s *store) unused(l *raft.Log) any { var c Command", 1)
	type files = map[string]string

	for _, c := range []struct {
		name  string
		files files
		want  string
	}{
		{name: "tests that do not compile", want: wantStore,
			files: files{"b_test.go": "package a\nimport \"m/gone\"\nvar _ = typo\nfunc TestA() { gone.F("}},
		{name: "a wrapper in a test", want: `^mock guess=false \[store\] \[set delete\]`,
			files: files{"a_test.go": "//go:build lockstep\n\n" + hostTest +
				"func lockstepFSM(*testing.T) (mock, error) { f, err := Open(\"\"); return mock{f}, err }"}},
		{name: "two types", want: `^store guess=true \[store\]`, files: files{"a_test.go": hostTest +
			"func lockstepFSM(testing.TB) any { f, _ := Open(\"\"); f = mock{f}; return f }"}},
		{name: "another parameter", want: wrong,
			files: files{"a_test.go": hostTest + "func lockstepFSM(string) *store { return nil }"}},
		{name: "another result", want: `(?s)undefined: typo.*` + wrong,
			files: files{"a_test.go": hostTest + "func lockstepFSM(testing.TB) *Command { return typo }"}},
		{name: "directives", want: `forms=1 local=\[m.store.keys m/raft.Log m.Command\]$`, files: files{
			"a_test.go": hostTest + "//lockstep:command gob Command\n" + opens + "//lockstep:local store.keys raft.Log",
			"x_test.go": "package a_test\n//lockstep:local Command"}},
		{name: "the machine is local", want: "store names the machine itself",
			files: files{"b_test.go": "package a\n//lockstep:local store"}},
		{name: "a wrong directive", want: "a_test.go:5: .*Typo is no type",
			files: files{"a_test.go": hostTest + "//lockstep:command gob Typo\n" + opens}},
		{name: "an accepted finding without a reason", want: "b_test.go:2: //lockstep:accept needs a reason",
			files: files{"b_test.go": "package a\n//lockstep:accept clock: keys"}},
		{name: "a malformed property", want: "b_test.go:2: the property InvariantA must take no arguments",
			files: files{"b_test.go": "package a\nfunc (*store) InvariantA(int) bool { return true }"}},
		{name: "a helper that imports the package", want: wantStore, files: files{"helper/helper.go": helper,
			"a_test.go": hostTest, "x_test.go": external + "func lockstepFSM(testing.TB) raft.FSM { return helper.Open() }"}},
		{name: "an interface that fits the adapter", want: `\[one two\]`, files: files{"a.go": router}},
		{name: "no function", files: files{"a_test.go": hostTest}, want: "no test file declares func lockstepFSM"},
	} {
		t.Run(c.name, func(t *testing.T) {
			found, err := inspectModule(t, c.files)
			got := fmt.Sprint(err)
			if err == nil {
				got = summarize(found)
			}
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestInspectReadsAcceptedFindings(t *testing.T) {
	found, err := inspectModule(t, map[string]string{"b_test.go": "package a\n//lockstep:accept clock: keys // REASON"})
	if err != nil {
		t.Fatal(err)
	}
	if d := found.Accepted; len(d) != 1 || d[0].String() != "clock: keys" || d[0].Place != "b_test.go:2" {
		t.Errorf("got the directives %+v, want clock: keys at b_test.go:2", d)
	}
	if got := strings.Join(found.Warnings(), "\n"); !strings.Contains(got, "replace the word REASON") {
		t.Errorf("got the warnings %q, want one about the placeholder", got)
	}
}

func TestInspectFindsVariables(t *testing.T) {
	found, err := inspectModule(t, map[string]string{"weigh.go": `package a
import ("errors"; "log"; "sync"; "time")
var (
	written, byHandler, byHook, byServer int
	index, table = map[string]int{}, map[string]int{"a": 1}
	lazy, timed  map[string]int
	once, clock  sync.Once
	mu           sync.Mutex
	lastError    = errors.New("")
	logger       = log.Default()
	handlers     = map[string]func(string){}
	hook         func(bool)
)
func init() { handlers["a"] = func(string) { byHandler++ } }
func init() { hook = func(bool) { byHook++ } }
func Serve() { byServer++ }
func fill() { lazy = map[string]int{"a": 1} }
func weigh(key string) int {
	mu.Lock()
	once.Do(fill)
	clock.Do(func() { timed = map[string]int{"a": time.Now().Day()} })
	handlers[key](key)
	hook(true)
	logger.SetPrefix(key)
	lastError = nil
	written++
	delete(index, key)
	return table[key] + lazy[key] + timed[key] + byServer
}`})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, v := range found.Variables() {
		got = append(got, v.Name())
	}
	if want := []string{"written", "byHandler", "byHook", "index", "timed"}; !slices.Equal(got, want) {
		t.Errorf("got %s, want %s (%v)", got, want, found.Source.Failure)
	}
}

func TestDigestDependsOnlyOnTheSource(t *testing.T) {
	digest := func(test string) string {
		found, err := inspectModule(t, map[string]string{"b_test.go": "package a\nfunc TestA() { " + test + " }"})
		if err != nil {
			t.Fatal(err)
		}
		return found.Digest()
	}
	if first, moved, edited := digest(""), digest(""), digest("return"); first != moved || first == edited {
		t.Errorf("the digest is %s, in another directory %s, and after an edit %s", first, moved, edited)
	}
}

// This package's own tests need a C compiler, for the engine.
func TestInspectCgo(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath")

	// The second directory gets the first one's translation from the build cache.
	for range 2 {
		found, err := inspectModule(t, map[string]string{"weigh.go": `package a
// static short twice(short n) { return 2 * n; }
import "C"
var _, weight = C.twice(1), C.twice(2)
func weigh(key string) int { return int(C.twice(C.short(len(key)))) }`})
		if err != nil {
			t.Fatal(err)
		}
		if got := summarize(found); !regexp.MustCompile(wantStore).MatchString(got) {
			t.Errorf("got %s", got)
		}

		weight := found.Source.Root.Types.Scope().Lookup("weight")
		if got := weight.Type().Underlying().String(); got != "int16" {
			t.Errorf("C.short is %s", got)
		}
		at := found.Position(weight.Pos())
		isOriginal := at.Filename == filepath.Join(found.Package.Dir, "weigh.go") && at.Line == 4 && at.Column == 8
		if !isOriginal || !found.Source.IsEditable(weight) {
			t.Errorf("weight is at %s, or counts as generated", at)
		}
	}
}

func TestInspectIgnoresComparisonsInTests(t *testing.T) {
	found, err := inspectModule(t, map[string]string{"b_test.go": "package a\nvar _ = Command{}.Key == \"expected\""})
	if err != nil {
		t.Fatal(err)
	}
	plain, err := inspectModule(t, nil)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(found.Commands, plain.Commands) {
		t.Error("a test has changed the shapes")
	}
}

func TestInspectWarnsOnceOfAPastedBlock(t *testing.T) {
	found, err := inspectModule(t, map[string]string{
		"b_test.go": "package a\n//lockstep:accept clock: keys // REASON\n//lockstep:accept Restore: keys // REASON"})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(found.Warnings(), "\n"); strings.Count(got, "REASON") != 1 {
		t.Errorf("got the warnings %q, want one about the placeholder", got)
	}
}
