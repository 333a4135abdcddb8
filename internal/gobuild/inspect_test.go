package gobuild

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/gosource/raftfsm"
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
	if testing.Short() {
		t.Skip("compiles tests for the host")
	}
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

// summarize returns the machine, its kinds, and the numbers of its rejections and forms.
func summarize(t *testing.T, found *Inspection) string {
	rejections := found.Source.Rejections(found.Machine.Apply, found.Kinds)
	if found.Source.Whole(); found.Source.Failure != nil {
		t.Errorf("the effects are unknown: %v", found.Source.Failure)
	}
	forms := 0
	if found.Commands != nil {
		forms = len(found.Commands.Forms)
	}
	kinds := strings.ReplaceAll(fmt.Sprint(kindNames(found.Kinds)), `"`, "")
	return fmt.Sprintf("%s %s rejections=%d forms=%d", found.Machine.Name(), kinds, len(rejections), forms)
}

// The third form is that of an unknown operation.
const wantStore = `^store \[set delete\] rejections=1 forms=3$`

func TestInspect(t *testing.T) {
	const (
		opens    = "{ f, err := Open(t.TempDir()); if err != nil { t.Fatal(err) }; return f }"
		external = "package a_test\nimport (\"testing\"; \"m/helper\"; \"m/raft\")\n"
		helper   = "package helper\nimport (a \"m\"; \"m/raft\")\nfunc Open() raft.FSM { f, _ := a.Open(\"\"); return f }"
	)
	type files = map[string]string

	for _, c := range []struct {
		name  string
		files files
		want  string
	}{
		{name: "no tests", want: wantStore},
		{name: "a mock is no candidate", files: files{"a_test.go": hostTest}, want: wantStore},
		{name: "an interface and an error", want: wantStore,
			files: files{"a_test.go": hostTest + "func lockstepFSM(t testing.TB) raft.FSM " + opens}},
		{name: "the tag, and a testing.T", want: `^mock \[\]`, files: files{"a_test.go": "//go:build lockstep\n\n" +
			hostTest + "func lockstepFSM(*testing.T) raft.FSM { var f raft.FSM = mock{}; return f }"}},
		{name: "two types", want: `a_test.go:5: want func lockstepFSM\(t testing.TB\)`, files: files{"a_test.go": hostTest +
			"func lockstepFSM(testing.TB) raft.FSM { f, _ := Open(\"\"); f = mock{f}; return f }"}},
		{name: "another parameter", want: "want func lockstepFSM",
			files: files{"a_test.go": hostTest + "func lockstepFSM(string) *store { return nil }"}},
		{name: "a directive", want: "forms=1$", files: files{"a_test.go": hostTest +
			"//lockstep:command gob Command\nfunc lockstepFSM(t testing.TB) raft.FSM " + opens}},
		{name: "a wrong directive", want: "a_test.go:5: .*Typo is no type", files: files{"a_test.go": hostTest +
			"//lockstep:command gob Typo\nfunc lockstepFSM(t testing.TB) raft.FSM " + opens}},
		{name: "an external test", want: wantStore,
			files: files{"x_test.go": "package a_test\nimport a \"m\"\nvar _ a.Command"}},
		{name: "a helper that imports the package", want: wantStore, files: files{"helper/helper.go": helper,
			"a_test.go": hostTest, "x_test.go": external + "func lockstepFSM(testing.TB) raft.FSM { return helper.Open() }"}},
		{name: "package main", want: wantStore, files: files{
			"a.go":     strings.Replace(hostMachine, "package a", "package main", 1),
			"weigh.go": "package main\nfunc weigh(string) int { return 1 }\nfunc main() {}", "a_test.go": "package main"}},
		{name: "no machine", files: files{"a.go": "package a"}, want: "it has no raft.FSM"},
		{name: "a test that does not compile", files: files{"a_test.go": "package a\nvar _ = typo"},
			want: `(?s)for this machine failed.*undefined: typo`},
	} {
		t.Run(c.name, func(t *testing.T) {
			found, err := Inspect(t.Context(), writeHostModule(t, c.files), Flags{})
			got := fmt.Sprint(err)
			if err == nil {
				got = summarize(t, found)
			}
			if !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
		})
	}
}

// This package's own tests need a C compiler, for the engine.
func TestInspectCgo(t *testing.T) {
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -trimpath")

	// The second directory gets the first one's translation from the build cache.
	for range 2 {
		dir := writeHostModule(t, map[string]string{"weigh.go": `package a
// static short twice(short n) { return 2 * n; }
import "C"
var weight = C.twice(1)
func weigh(key string) int { return int(C.twice(C.short(len(key)))) }`})
		found, err := Inspect(t.Context(), dir, Flags{})
		if err != nil {
			t.Fatal(err)
		}
		if got := summarize(t, found); !regexp.MustCompile(wantStore).MatchString(got) {
			t.Errorf("got %s", got)
		}

		weight := found.Source.Root.Types.Scope().Lookup("weight")
		if got := weight.Type().Underlying().String(); got != "int16" {
			t.Errorf("C.short is %s", got)
		}
		at := found.Source.Fset.Position(weight.Pos())
		if !isSameFile(at.Filename, filepath.Join(dir, "weigh.go")) || at.Line != 4 || !found.Source.IsEditable(weight) {
			t.Errorf("weight is at %s, or counts as generated", at)
		}
	}
}

func TestInspectMachineOnDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles tests for the host")
	}
	found, err := Inspect(t.Context(), "../gosource/raftfsm/testdata/ondisk", Flags{})
	if err != nil {
		t.Fatal(err)
	}
	if got := summarize(t, found); !regexp.MustCompile(wantStore).MatchString(got) {
		t.Errorf("got %s", got)
	}
}

func TestInspectIgnoresComparisonsInTests(t *testing.T) {
	found, err := Inspect(t.Context(), writeHostModule(t, map[string]string{
		"a_test.go": "package a\nvar _ = Command{}.Key == \"expected\""}), Flags{})
	if err != nil {
		t.Fatal(err)
	}
	plain, err := Inspect(t.Context(), writeHostModule(t, nil), Flags{})
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(found.Commands, plain.Commands) {
		t.Error("a test has changed the shapes")
	}
}

func TestInspectAgreesWithBuild(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles hashicorp/raft for Wasm")
	}
	for _, dir := range []string{"../../examples/kv", "../../examples/queue"} {
		host, err := Inspect(t.Context(), dir, Flags{})
		if err != nil {
			t.Fatal(err)
		}

		err = withSettings(t.Context(), dir, Flags{}, func(ctx context.Context) error {
			s, err := loadProgram(ctx, dir, false)
			if err != nil {
				return err
			}
			p, _, err := s.analyze()
			if err != nil {
				return err
			}

			kinds := kindNames(s.fsmSource().Branches(s.fsm.Apply))
			if got := kindNames(host.Kinds); kinds == nil || !reflect.DeepEqual(got, kinds) {
				t.Errorf("%s has the kinds %v on the host, and %v in a module", dir, got, kinds)
			}
			if want := p.commands[metadata.ApplyExport]; want == nil || !reflect.DeepEqual(host.Commands, want) {
				t.Errorf("%s has the commands %+v on the host, and %+v in a module", dir, host.Commands, want)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
