package goversion

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestLookup(t *testing.T) {
	for text, want := range map[string]string{
		"go1.24.13":                            "go1.24.0",
		"go1.27rc1":                            "go1.27.5",
		"go1.25.1 X:greenteagc":                "go1.25.0",
		"go1.26.8-X:jsonv2":                    "go1.26.8",
		"devel go1.25-0a1b2c3 Mon Jun 2":       "go1.25.0",
		"go1.27-devel_0a1b2c3 Mon Jun 1 10:00": "go1.27.5",
		"go1.23.9":                             "",
		"go1.240.0":                            "",
		"devel +0a1b2c3":                       "",
		"":                                     "",
	} {
		if got, ok := Lookup(text); got.Toolchain != want || ok != (want != "") {
			t.Errorf("%q: got %q and %t, want %q", text, got.Toolchain, ok, want)
		}
	}
}

func TestRowsHaveNoGaps(t *testing.T) {
	for i, r := range Supported {
		if minor := fmt.Sprint("go1.", 24+i); Minor(r.Toolchain) != minor {
			t.Errorf("row %d is %s, want a release of %s", i, r.Toolchain, minor)
		}
	}
}

// These files cannot read the table.
func TestCopiesFollowTheTable(t *testing.T) {
	newest := Newest().Toolchain
	number, minor := strings.TrimPrefix(newest, "go"), strings.TrimPrefix(Minor(newest), "go")
	const starters = "cmd/cluster/internal/initcmd/files/"
	for _, tc := range []struct{ file, pattern, want string }{
		{file: "packaging/Dockerfile", pattern: `golang:[\d.]+`, want: "golang:" + number},
		{file: "Makefile", pattern: `ENABLED=0 GOEXPERIMENT=\w*`, want: "ENABLED=0 GOEXPERIMENT=" + Newest().OldCollector},
		{file: "docs/install.md", pattern: `needs Go [\d.]+ in`, want: "needs " + Required() + " in"},
		{file: "docs/raft-fsm.md", pattern: `go-version: [\d.]+`, want: "go-version: " + number},
		{file: "README.md", pattern: `Go [\d.]+ or newer`, want: "Go " + number + " or newer"},
		{file: "docs/install.md", pattern: `1\.\d+\.\d+ or newer`, want: number + " or newer"},
		{file: "docs/install.md", pattern: `line to [\d.]*\d`, want: "line to " + number},
		{file: "docs/tutorial.md", pattern: `Go [\d.]+ or newer`, want: "Go " + number + " or newer"},
		{file: "docs/tutorial.md", pattern: `and Go [\d.]*\d`, want: "and Go " + minor},
		{file: "cmd/cluster/internal/initcmd/template.go", pattern: `Go [\d.]*\d`, want: "Go " + minor},
		{file: starters + "go/build.sh", pattern: `Go [\d.]*\d`, want: "Go " + minor},
		{file: "go.mod", pattern: `(?m)^go [\d.]+`, want: "go " + number},
		{file: starters + "go/go.mod.txt", pattern: `(?m)^go [\d.]+`, want: "go " + minor},
		{file: starters + "package/go.mod.txt", pattern: `(?m)^go [\d.]+`, want: "go " + minor},
		{file: "docs/reference/go-packages.md", pattern: `needs Go [\d.]*\d`, want: "needs " + Required()},
	} {
		text, err := os.ReadFile("../../../" + tc.file)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(tc.pattern).FindAllString(string(text), -1)
		if len(found) == 0 || strings.Join(found, "") != strings.Repeat(tc.want, len(found)) {
			t.Errorf("%s has %q, want %q", tc.file, found, tc.want)
		}
	}
}
