//go:build cgo

package gobuild

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/goversion"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// fakeGo puts a go command into PATH that claims a version, and has only the toolchain that built the test besides.
// Under its own version, go list names a file with the given contents as the export data of every package.
func fakeGo(t *testing.T, version, exportData string) {
	real, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	dir := testfiles.Write(t, map[string]string{"export.a": exportData, "go": fmt.Sprintf(`#!/bin/sh
real() { GOTOOLCHAIN='%s' '%s' "$@"; }
case $GOTOOLCHAIN,$1 in
%s,*) real "$@" ;;
local,env) real "$@" | sed 's/"GOVERSION": "[^"]*"/"GOVERSION": "%s"/' ;;
local,list) real "$@" | sed "s|\"Export\": \"[^\"]*\"|\"Export\": \"${0%%/*}/export.a\"|" ;;
*) echo "go: download $GOTOOLCHAIN: toolchain not available" >&2; exit 1 ;;
esac
`, os.Getenv("GOTOOLCHAIN"), real, readableToolchain(), version)})
	if err := os.Chmod(filepath.Join(dir, "go"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("GOTOOLCHAIN", "local")
}

// newerExportData returns an archive whose export data has a version of the format that no importer knows.
func newerExportData() string {
	const data = "go object wasip1 wasm go1.99\n\n$$B\nu\xff\x00\x00\x00\x00\x00\x00\x00\n$$\n"
	return fmt.Sprintf("!<arch>\n%-16s%-12d%-6d%-6d%-8d%-10d`\n%s", "__.PKGDEF", 0, 0, 0, 644, len(data), data)
}

func TestToolchainIsOneThatCanBeRead(t *testing.T) {
	minor := goversion.Minor(runtime.Version())
	for _, tc := range []struct {
		name, theirs, own, goLine string
		want                      string // matches the warnings, or the error
	}{
		{name: "newer minor version", theirs: "go1.99.0", goLine: "1.24",
			want: `^Go packages are built with go1\.\d+\.\d+, since .* what go1.99.0 compiles.*go install[^\n]*$`},
		{name: "patch release with a newer format", theirs: minor + ".99", goLine: "1.24",
			want: `^Go packages are built with go1\.\d+\.\d+, since [^\n]*$`},
		{name: "go.mod needs the newer one", theirs: "go1.99.0", goLine: "1.99",
			want: `(?s)^error: go is go1.99.0.*requires go >= 1.99.*go install.*go mod edit -go=` + minor[2:]},
		{name: "the readable one is not available", theirs: "go1.99.0", own: "go1.24.1", goLine: "1.24",
			want: `(?s)^error: .*go1.24.1: toolchain not available\nInstall Lockstep with go1.99.0: .*in its clone$`},
		{name: "too old", theirs: "go1.26.8", goLine: "1.23",
			want: `^error: go is go1.26.8, but Lockstep needs Go 1.27: .* GOTOOLCHAIN=go1\.\d+\.\d+`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if goversion.Minor(readableToolchain()) != minor {
				t.Skip("the test was built with a version of Go that is not supported")
			}
			// Outside the fake, this setting would let go download the toolchain of a go line.
			if setting := os.Getenv("GOTOOLCHAIN"); setting == "" || strings.Contains(setting, "auto") {
				t.Setenv("GOTOOLCHAIN", "local")
			}
			fakeGo(t, tc.theirs, newerExportData())
			if tc.own != "" {
				ownGo = tc.own
				defer func() { ownGo = runtime.Version() }()
			}
			dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo " + tc.goLine + "\n",
				"a.go": "package a\nimport \"errors\"\nvar _ = errors.New\n"})

			var got string
			err := withSettings(t.Context(), dir, Flags{}, func(ctx context.Context) error {
				s, err := load(ctx, dir)
				if err == nil {
					got = strings.Join(s.warnings, "\n")
				}
				return err
			})
			if err != nil {
				got = "error: " + err.Error()
			}
			if !regexp.MustCompile(tc.want).MatchString(got) {
				t.Errorf("got %s\nwant %s", got, tc.want)
			}
		})
	}
}

// An unsupported Go builds a module that runs. No state is loaded into it, and its own only with the user's consent.
func TestUnsupportedGo(t *testing.T) {
	longtest.Require(t, "compiles three Go modules")
	const source = "package counter\ntype T struct{ n int }\nfunc New() *T { return new(T) }\n" +
		"func (t *T) Add() string { t.n++; return \"abc\"[:t.n] }\n"
	start := func(source string) *upgraded {
		dir := testfiles.Write(t, map[string]string{"go.mod": "module counter\ngo 1.24\n", "counter.go": source})
		return startProgram(t, dir, canister.OptBaseline)
	}
	supported, accepting := start(source), start(source+"//lockstep:drop runtime.unsupported\n")

	table := goversion.Supported
	defer func() { goversion.Supported = table }()
	goversion.Supported = slices.DeleteFunc(slices.Clone(table), func(r goversion.Release) bool {
		return goversion.Minor(r.Toolchain) == goversion.Minor(runtime.Version())
	})
	u := start(source)
	if len(u.warnings) != 1 || !strings.Contains(u.warnings[0], "is not supported yet") || supported.warnings != nil {
		t.Errorf("the warnings are %q, and %q with a supported Go", u.warnings, supported.warnings)
	}

	u.apply(u.change(fsm.KindInstall), "^replied")
	u.expect("add", "a")
	u.apply(u.change(fsm.KindUpgrade), "trapped: .*cannot be kept: .* is not supported yet.*GOTOOLCHAIN=go1")
	u.apply(supported.change(fsm.KindUpgrade), "(?s)trapped: .*goroutines and timers.*drop runtime.unsupported")
	u.apply(accepting.change(fsm.KindUpgrade), "^replied")
	u.expect("add", "ab")
}

func TestChoiceOfCollector(t *testing.T) {
	module := testfiles.Write(t, map[string]string{"go.mod": "module app\ngo 1.24\n"})
	for _, tc := range []struct{ variable, flag, want string }{
		{want: ""},
		{variable: "fieldtrack", want: "fieldtrack"},
		{variable: "greenteagc", want: "greenteagc"},
		{variable: "greenteagc", flag: "fieldtrack", want: "fieldtrack"},
	} {
		t.Setenv("GOEXPERIMENT", tc.variable)
		var tags []byte
		err := withSettings(t.Context(), module, Flags{Experiment: tc.flag}, func(ctx context.Context) (err error) {
			tags, err = goCommand(ctx, module, "list", "-f={{context.ToolTags}}", "unsafe")
			return err
		})
		got := regexp.MustCompile("fieldtrack|greenteagc").FindAllString(string(tags), -1)
		if err != nil || strings.Join(got, ",") != tc.want {
			t.Errorf("%+v: the experiments are %q (%v)", tc, got, err)
		}
	}
}
