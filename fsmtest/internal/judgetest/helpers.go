package judgetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// Log returns the log of a test.
func Log(commands ...string) fsmlog.Log {
	log := fsmlog.Log{Name: "a test"}
	for _, c := range commands {
		log.Entries = append(log.Entries, fsmlog.Entry{Data: []byte(c)})
	}
	return log
}

// Run returns the arguments for judging a binary. Its machine takes its traits from the name of its working directory.
func Run(t *testing.T, binary, traits string) (*fsmprogram.Program, fsmcheck.Options) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), traits)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return &fsmprogram.Program{Binary: binary, Dir: dir, PersistMayLock: true},
		fsmcheck.Options{Seed: 1, Steps: 30, Jobs: 1, Scratch: t.TempDir()}
}

// Check returns result. It fails the test at an error, or skips it if the host has no sandbox.
func Check(t *testing.T, result *fsmcheck.Result, err error) *fsmcheck.Result {
	t.Helper()
	if errors.Is(err, sandbox.ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// Text returns the verdict's word, and all that a user would read.
func Text(r *fsmcheck.Result) (word, text string) {
	word = "held"
	if len(r.Violations) > 0 {
		word = fmt.Sprint(len(r.Violations), " of ", r.Violations[0].Problem)
	} else if len(r.Undecided) > 0 {
		word = "undecided"
	}

	lines := slices.Concat(r.Undecided, r.Caveats, r.Notes)
	for _, v := range slices.Concat(r.Violations, r.Warnings) {
		lines = slices.Concat(lines, []string{v.Headline, fmt.Sprint(v.Steps), fmt.Sprint(v.Findings)},
			v.Differences, v.Advice)
	}
	return word, strings.Join(lines, "\n")
}

// Directives returns the directives of a violation, as the user pastes them.
func Directives(t *testing.T, v *fsmcheck.Violation) (directives []accept.Directive) {
	for _, f := range v.Findings {
		d, err := accept.Parse(strings.TrimPrefix(f.Line(), "//lockstep:accept"))
		if err != nil {
			t.Fatal(err)
		}
		directives = append(directives, d)
	}
	return directives
}

// ServerLine returns the line that the trait NAME stands for, or the zero line. A suffix gives it a doubt.
func ServerLine(traits, name string) fsmprogram.ServerLine {
	doubts := map[string]fsmprogram.Doubt{"-elsewhere": fsmprogram.Elsewhere, "-at-times": fsmprogram.NotConstant,
		"-if-wrapped": fsmprogram.MaybeWrapped}
	for trait := range strings.FieldsSeq(traits) {
		if suffix, ok := strings.CutPrefix(trait, name); ok {
			return fsmprogram.ServerLine{At: "server.go:1", Doubt: doubts[suffix]}
		}
	}
	return fsmprogram.ServerLine{}
}
