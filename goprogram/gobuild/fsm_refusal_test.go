package gobuild

import (
	"maps"
	"os"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const (
	usesSQL   = "package a\nimport \"database/sql\"\nfunc step() { sql.Drivers() }\n"
	usesCgo   = "package a\nimport \"C\"\nfunc step() {}\n"
	emptyStep = "package a\nfunc step() {}\n"
	usesSpool = "package a\nimport \"m/spool\"\nfunc step() { spool.Write() }\n"
)

// writeMachine writes a package whose Apply calls step, which one of the files must declare.
func writeMachine(t *testing.T, files map[string]string) string {
	raft, err := os.ReadFile(machineDir + "/raft/raft.go")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{"go.mod": "module m\ngo 1.24", "raft/raft.go": string(raft), "a.go": `package a
import ("io"; "m/raft")
type fsm struct{ n int }
func (f *fsm) Apply(*raft.Log) any { f.n++; step(); return nil }
func (*fsm) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*fsm) Restore(io.ReadCloser) error { return nil }`}
	maps.Copy(all, files)
	return testfiles.Write(t, all)
}

func TestRefusalOfFSM(t *testing.T) {
	longtest.Require(t, "reads the source of the standard library for each case")
	const (
		native  = "package a\n" + nativeFunction
		outline = `func lockstepFSM\(t testing.TB\) raft.FSM {\n +return &fsm{}\n +}$`
		command = "^build \\S+: this command needs a WebAssembly module, and the package cannot be built as one: "
		fuzz    = "\\.\n`cluster fuzz --module \\S+` judges its raft.FSM natively$"
	)
	type files = map[string]string
	withSpool := func(test string) files {
		return files{"b.go": usesSpool, "a_test.go": test, "spool/b.go": "package spool\nfunc Write() { reserve() }",
			"spool/b_linux.go": "package spool\nfunc reserve() {}\nfunc init() { reserve() }"}
	}

	for _, c := range []struct {
		name  string
		files files
		want  string
	}{
		{"disk", files{"b.go": usesSQL}, `(?s)b.go:3: fsm is a raft.FSM that keeps its state on disk.*` + outline},
		{"cgo", files{"b.go": usesCgo}, `(?s)fsm is a raft.FSM that needs cgo.*` + outline},
		{"no patch", withSpool("package a"), `(?s)cannot patch m/spool.*` + outline},

		{"declared, disk", files{"b.go": usesSQL, "a_test.go": native}, command + `\S*b.go:3: .* has no files` + fuzz},
		{"declared, no patch", withSpool(native), command + "m/spool does not compile for wasip1" + fuzz},
		{"declared, typo", files{"b.go": emptyStep + "var _, _ = one, two", "a_test.go": native},
			command + `\S*b.go:3:\d+: undefined: one` + fuzz},

		{"no parameter", files{"b.go": usesSQL, "a_test.go": "package a\nfunc lockstepFSM() *fsm"},
			`no files.\n\S*a_test.go:2: this lockstepFSM is not used: in a test file, it must be func`},
		{"no test file", files{"b.go": emptyStep + "func lockstepFSM(t any) *fsm { return nil }"},
			`^build \S+: \S*b.go:3: this lockstepFSM is not used: with a parameter, it must be in a _test.go file`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Build(t.Context(), writeMachine(t, c.files), Options{})
			if err == nil || !regexp.MustCompile(c.want).MatchString(err.Error()) {
				t.Errorf("got %v\nwant %s", err, c.want)
			}
		})
	}
}
