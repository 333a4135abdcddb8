package borrow

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

type files = map[string]string

func version(name string, texts files) Version {
	v := Version{Package: name, Import: func(p string) (string, string) {
		return path.Base(p), strings.Replace(p, "m/app", "m/old", 1)
	}}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		v.Files = append(v.Files, File{Name: name, Text: []byte(texts[name]), IsHelper: strings.Contains(name, "_test")})
	}
	return v
}

func TestCut(t *testing.T) {
	for _, c := range []struct {
		name         string
		newer, older files
		olderHelpers bool
		want         string
	}{{
		name:  "no function",
		newer: files{"a_test.go": "package app; func init() {}"},
	}, {
		name: "only what is needed",
		newer: files{"a_test.go": `package app; import ("log"; "os")
			var (used = two; local = 1); const (one = iota; two)
			func F(local T) { log := New(used, local, os.Args); log.set() }
			func (*S) set() {}; func (*S) other() {}; func TestA() { log.Print() }`},
		want: `package old import os "os" var used = two const (one = iota; two)
			func F(local T) { log := New(used, local, os.Args); log.set() } func (*S) set() {}`,
	}, {
		name: "setup and methods",
		newer: files{"b_test.go": `package app; import _ "driver"; func init() {}; func TestMain() {}`,
			"a_test.go": `package app; func F(T) { _ = mock{} }; type mock struct{ inner }; type inner int
			func (*mock) Get() {}; func (mock) InvariantA() {}`},
		want: `package old func F(T) { _ = mock{} } type mock struct{ inner } type inner int func (*mock) Get() {}
			package old import _ "driver" func init() {} func TestMain() {}`,
	}, {
		name: "external",
		newer: files{"a_test.go": `package app_test; import "m/app"; func F(T) { app.Open() }`,
			"b_test.go": "package app; var Open = open; var Other = other"},
		want: `package old_test import app "m/old" func F(T) { app.Open() } package old var Open = open`,
	}, {
		name: "dot imports",
		newer: files{"a_test.go": `package app; import . "match"; func F(int) { New(); open() }; func TestA() { Expect() }`,
			"b_test.go": `package app; import . "match"; func open() { Expect() }`},
		older: files{"a.go": "package old; func New() {}"},
		want:  `package old func F(int) { New(); open() } package old import . "match" func open() { Expect() }`,
	}, {
		name:  "no production code",
		newer: files{"a.go": "package app; func F() { New() }; func New() {}; func init() {}"},
		want:  `package old; import lockstep_testing "testing" func F(lockstep_testing.TB) { New() }`,
	}, {
		name:  "a helper that was production code",
		newer: files{"a_test.go": "package app; func F(T) { open() }; func open() {}"},
		older: files{"a.go": "package old; func open() {}", "a_test.go": "package old; func init() {}"},
		want:  "package old func F(T) { open() }",
	}, {
		name:         "older helpers",
		newer:        files{"a_test.go": "package app; func F(T) { open() }; func open() {}; const n = 2; func init() {}"},
		older:        files{"a_test.go": "package old; func open() { New(n) }; const n = 1; func init() {}"},
		olderHelpers: true,
		want:         "open package old func open() { New(n) } func init() {} package old func F(T) { open() } const n = 2",
	}} {
		r := Cut(Request{Function: "F", Newer: version("app", c.newer), Older: version("old", c.older),
			OlderHelpers: c.olderHelpers})
		got := r.OlderHelpers
		for _, name := range slices.Sorted(maps.Keys(r.Files)) {
			got = append(got, strings.Fields(string(r.Files[name]))...)
		}
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestLinesAndDirectivesStay(t *testing.T) {
	const kept = "\n//go:embed schema\nvar schema string\n\nfunc F(T) { _ = schema }\n"
	r := Cut(Request{Function: "F", Language: "go1.22", Older: version("old", nil),
		Newer: version("app", files{"a_test.go": "package app\n\nfunc TestA() {\n}" + kept})})
	if got := string(r.Files["borrowed_a_test.go"]); got != "//go:build go1.22\npackage old\n\n"+kept {
		t.Errorf("got %q", got)
	}
}
