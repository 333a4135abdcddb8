package testbinary

import (
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

func TestParseGoTest(t *testing.T) {
	for line, want := range map[string]string{
		"go test ./...": "",
		"/usr/bin/go -C dir test -tags a . --mod=mod":      "-tags=a -mod=mod",
		"go test -ldflags -X=a.b=c -v . -overlay o.json":   "-ldflags=-X=a.b=c -overlay=o.json",
		"go test -run -tags -modfile=a.mod -args -mod=own": "-modfile=a.mod",
		"go run -tags a test":                              "no go test",
		"make test -tags a":                                "no go test",
	} {
		flags, ok := parseGoTest(strings.Fields(line))
		got := strings.Join(flags, " ")
		if !ok {
			got = "no go test"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func TestRecorded(t *testing.T) {
	f, unknown := recorded([]debug.BuildSetting{{Key: "-tags", Value: "a,b"}, {Key: "-race", Value: "true"},
		{Key: "-trimpath", Value: "true"}, {Key: "GOEXPERIMENT", Value: "jsonv2"}})
	if !slices.Equal(f.Args, []string{"-tags=a,b"}) || f.Experiment != "jsonv2" || !slices.Contains(unknown, "-ldflags") {
		t.Errorf("got %+v, and unknown %q", f, unknown)
	}
}
