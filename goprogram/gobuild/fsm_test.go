package gobuild

import (
	"context"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const machineDir = "../../fuzz/twin/testdata/machine"

// TestFSMLog runs a machine in package main, on a replica's state machine. Each round is a second after the last.
func TestFSMLog(t *testing.T) {
	longtest.Require(t, "compiles a Go module")
	u := startProgram(t, machineDir, canister.OptBaseline)
	wantEntry := func(indexTermTime string) {
		t.Helper()
		if got := u.call("apply", `blob "?"`); !strings.Contains(got, `"`+indexTermTime+`\"`) {
			t.Errorf("Apply returns %s, want %s", got, indexTermTime)
		}
	}

	u.apply(u.change(fsm.KindInstall), "^replied")
	wantEntry("3 2 2")
	u.call("skip_to_index", 10)
	wantEntry("10 2 4")
	u.call("skip_to_index", 10)
	wantEntry("11 2 6")
	u.upgrade()
	wantEntry("12 2 8")

	u.apply(u.change(fsm.KindReinstall), "^replied")
	u.call("skip_to_index", 1)
	wantEntry("1 2 11")
	wantEntry("2 2 12")
}

// describeProgram returns the error of a package's analysis, or else its methods and its warnings.
func describeProgram(t *testing.T, dir string, flags Flags) (text string) {
	err := withSettings(t.Context(), dir, flags, func(ctx context.Context) error {
		s, err := loadProgram(ctx, dir, flags.PreferFSM)
		if err != nil {
			return err
		}
		p, _, err := s.analyze()
		if err != nil {
			return err
		}
		for _, m := range p.methods {
			text += m.name + " "
		}
		if s.fsm != nil {
			text += strings.Join(s.describeFSM(p).Untested, "; ")
		}
		text += strings.Join(s.warnings, "\n")
		return nil
	})
	if err != nil {
		return err.Error()
	}
	return text
}

func TestFSMSelection(t *testing.T) {
	longtest.Require(t, "loads many packages")
	raft, err := os.ReadFile(machineDir + "/raft/raft.go")
	if err != nil {
		t.Fatal(err)
	}
	const (
		machine = `package a
import ("io"; "m/raft")
type Server struct{ n, hits int }
func (s *Server) N() int { return s.n }
func (s *Server) Hits() int { return s.hits }
type fsm Server
func (f *fsm) Apply(*raft.Log) any { f.n++; return nil }
func (*fsm) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*fsm) Restore(io.ReadCloser) error { return nil }`
		program = "package a\nfunc New() *Server { return nil }\n"
		pair    = "func (*Server) Snapshot() []byte { return nil }\nfunc (*Server) Restore([]byte) {}"
		other   = "package a\ntype S int\nfunc New() *S { return nil }\nfunc (*S) InvariantA() bool { return true }\n"
		tagged  = "//go:build lockstep\n\npackage a\n"
		asFSM   = "^apply hits n skip_to_index $"
	)
	type files = map[string]string

	for _, c := range []struct {
		name  string
		files files
		flags Flags
		want  string
	}{
		{name: "no New", want: asFSM},
		{name: "a program stays one", files: files{"b.go": program, "c.go": tagged + "func (*Server) More() {}"},
			want: `^hits n \S*a.go:6: fsm is a raft.FSM, but .* func lockstepFSM\(\) \*fsm`},
		{name: "also with a mistake", files: files{"b.go": other + "func (*S) InvariantB(int) {}"},
			want: "InvariantB must take no arguments"},
		{name: "a displaced program is named", files: files{"b.go": other}, flags: Flags{PreferFSM: true},
			want: "the properties of S were not judged"},
		{name: "snapshots select it", files: files{"b.go": program}, flags: Flags{PreferFSM: true}, want: asFSM},
		{name: "unless the program has a pair", files: files{"b.go": program + pair}, flags: Flags{PreferFSM: true},
			want: "^hits n restore snapshot "},
		{name: "the function selects it", want: asFSM,
			files: files{"b.go": program, "c.go": tagged + "func lockstepFSM() *fsm { return nil }"}},
		{name: "the user's tags stay", flags: Flags{Args: []string{"-tags=own"}}, want: " invariant_x ",
			files: files{"b.go": "//go:build own && lockstep\n\npackage a\nfunc (*fsm) InvariantX() bool { return true }"}},
		{name: "local field", files: files{"b.go": tagged + "//lockstep:local a.Server.hits"}, want: "^apply n skip"},
		{name: "tagged file in another package", want: "^apply n skip",
			files: files{"raft/b.go": "//go:build lockstep\n\npackage raft\n//lockstep:local a.Server.hits"}},
		{name: "no property is local", want: " invariant_x ",
			files: files{"b.go": tagged + "//lockstep:local fsm.InvariantX\n\nfunc (*fsm) InvariantX() bool { return true }"}},
		{name: "local struct", files: files{"b.go": tagged + "//lockstep:local Server"}, want: "^apply skip"},
		{name: "local type without fields", files: files{"b.go": tagged + "//lockstep:local id\ntype id int"},
			want: "there is no id: want .* the struct TYPE"},
		{name: "mistyped field", files: files{"b.go": tagged + "//lockstep:local fsm.hit"}, want: "there is no fsm.hit"},
		{name: "local method and variable", want: `^apply n skip.*compared \(calls\)`, files: files{"b.go": tagged +
			"//lockstep:local Server.Hits, calls\nvar calls int\nfunc (*fsm) Calls() int { return calls }"}},
		{name: "a getter may return a single any", want: "^apply get hits n skip_to_index $",
			files: files{"b.go": "package a\nfunc (s *Server) Get() any { return s.n }"}},
		{name: "a getter that needs JSON is named",
			files: files{"b.go": "package a\nfunc (s *Server) Get() (any, bool) { return s.n, true }"},
			want:  `^apply hits n skip_to_index \S*b.go:2: the getter Get is not a query: .*type any.*//lockstep:query`},
		{name: "and can be asked for", want: "^apply get hits n skip_to_index $",
			files: files{"b.go": "package a\n//lockstep:query\nfunc (s *Server) Get() (any, bool) { return s.n, true }"}},
		{name: "or ignored", want: asFSM,
			files: files{"b.go": "package a\n//lockstep:ignore\nfunc (s *Server) Get() (any, bool) { return s.n, true }"}},
		{name: "a getter that no message can call is named",
			files: files{"b.go": "package a\nfunc (s *Server) Count(func()) int { return s.n }"},
			want:  `the getter Count is not a query: a message cannot carry func\(\)\. If that is intended`},
		{name: "a write outside Apply", want: "skip_to_index Reset writes replicated fields outside Apply$",
			files: files{"b.go": "package a\nfunc (s *Server) Reset() { s.n = 0 }\nfunc (s *Server) Hit() { s.hits++ }"}},
		{name: "the server is not linted, and need not compile", want: asFSM, files: files{"b.go": `package a
import ("os"; "syscall")
func serve() { os.Open("x"); syscall.Flock(1, syscall.LOCK_EX) }`}},
		{name: "reached code is linted", want: "b.go:3: os.Getenv: .*no environment$", files: files{"b.go": `package a
import "os"
func newFSM() *fsm { os.Getenv("x"); return nil }`}},
		{name: "a mistake is the compiler's to report", files: files{"b.go": "package a\nvar _ = typo",
			"c.go": "//go:build ignore\n\npackage a\nimport \"C\""}, want: `undefined: typo$`},
		{name: "a patch that is refused has a reason", want: `(?s)undefined: reserve.*cannot patch m/spool: ` +
			`b_linux.go:3 has an init function.*m\n\timports m/spool\nGive .* //go:build !wasip1`,
			files: files{"b.go": "package a\nimport _ \"m/spool\"", "spool/b.go": "package spool\nvar _ = reserve",
				"spool/b_linux.go": "package spool\nfunc reserve() {}\nfunc init() { reserve() }"}},
		{name: "a missing module is not a disk", want: "no required module provides package example.com/gone",
			files: files{"bolt/b.go": "package bolt\nvar _ = mapFile",
				"b.go": "package a\nimport (_ \"m/bolt\"; _ \"example.com/gone\")"}},
		{name: "cgo", files: files{"b.go": "package a\nimport \"C\"\nfunc c() {}", "c.go": "package a\nvar _ = c"},
			want: `^fsm is a raft.FSM that needs cgo`},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := files{"go.mod": "module m\ngo 1.24", "raft/raft.go": string(raft), "a.go": machine}
			maps.Copy(all, c.files)
			if got := describeProgram(t, testfiles.Write(t, all), c.flags); !regexp.MustCompile(c.want).MatchString(got) {
				t.Errorf("got %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestOtherRaftLibrary(t *testing.T) {
	_, err := Build(t.Context(), testfiles.Write(t, map[string]string{
		"go.mod":       "module m\ngo 1.24\nrequire go.etcd.io/raft v1.0.0\nreplace go.etcd.io/raft => ./raft",
		"raft/go.mod":  "module go.etcd.io/raft",
		"raft/raft.go": "package raft",
		"a.go":         "package a\nimport _ \"go.etcd.io/raft\"",
	}), Options{})
	if want := "func New() *State\n    func (s *State) Apply("; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
