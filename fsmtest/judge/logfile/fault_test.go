package logfile

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

func TestStoredFaultsParse(t *testing.T) {
	for name, want := range map[string]struct {
		fault  check.Fault
		failOn fsmlog.Problem
	}{
		"version3.txt": {fault: check.Fault{In: check.InApply, At: session.Point{Verb: sandbox.Write, Nth: 3},
			Tears: true, Batch: 2, SecondKill: session.Point{Verb: sandbox.Rename, Nth: 1}, RestartsLater: true}},
		"version3-disk-errors.txt": {failOn: fsmlog.DiskErrors,
			fault: check.Fault{In: check.InInstall, At: session.Point{Verb: sandbox.Create, Nth: 1}, FailsWrite: true}},
		"version3-upgrade.txt": {failOn: fsmlog.UpgradeDifferences, fault: check.Fault{In: check.InShutdown}},
		"version4.txt": {fault: check.Fault{In: check.InApply, At: session.Point{Verb: sandbox.Write, Nth: 1},
			PageEnd: 2}},
		"version4-disk-errors.txt": {failOn: fsmlog.DiskErrors, fault: check.Fault{In: check.InApply,
			At: session.Point{Verb: sandbox.Write, Nth: 2}, FailsWrite: true, PageEnd: 1, RestartsLater: true}},
	} {
		text, _ := os.ReadFile("testdata/" + name)
		f, err := Parse(name, text)
		if err != nil || *f.Fault != want.fault || f.FailOn != want.failOn ||
			!bytes.Equal(f.Format("", nil), inNewestVersion(text)) {
			t.Errorf("%s: got %+v, %v", name, f, err)
		}
	}
}

func TestInvalidFaults(t *testing.T) {
	for line, want := range map[string]string{
		"fault kill in start":                  `f:2: a fault needs the line "places"`,
		"fault kill":                           `want "fault kill|error`,
		"fault fire in apply":                  `want "fault kill|error`,
		"fault kill in apply soon":             `want "fault kill|error`,
		"fault kill in main":                   `unknown call "main"`,
		"fault kill in apply at read 1":        `unknown change "read"`,
		"fault kill in apply at write 0":       "invalid write",
		"fault kill in apply batch 9999999999": "invalid batch",
		"fault kill in apply torn torn":        `"torn" twice`,
		"fault kill in apply page-end 0":       "invalid page-end",
		"fault kill in apply page-end 1":       "needs a file of version 4",
		"fail-on crashes":                      `want "fail-on disk-errors"`,
	} {
		if _, err := Parse("f", []byte("lockstep-log 3\n"+line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
