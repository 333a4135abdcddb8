package gobuild

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// TestDiagnostics compares the refusals and warnings for a package with its comments of the form "// want PATTERN".
func TestDiagnostics(t *testing.T) {
	for _, name := range []string{"refused", "migrations", "unsaved", "warned"} {
		t.Run(name, func(t *testing.T) {
			if name == "warned" {
				longtest.Require(t, "compiles net/http for Wasm")
			}
			s, err := load(t.Context(), filepath.Join("testdata", name))
			if err != nil {
				t.Fatal(err)
			}
			if _, _, err := s.analyze(); (err != nil) != (name == "refused" || name == "migrations") {
				t.Errorf("analyze returned %v", err)
			}
			file := filepath.Join("testdata", name, name+".go")
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := slices.Concat(s.refusals, s.warnings)
			for i, line := range strings.Split(string(text), "\n") {
				if _, pattern, ok := strings.Cut(line, "// want "); ok {
					want, before := regexp.MustCompile(fmt.Sprintf("^%s:%d: .*%s", file, i+1, pattern)), len(got)
					if got = slices.DeleteFunc(got, want.MatchString); len(got) == before {
						t.Errorf("nothing matches %s", want)
					}
				}
			}
			for _, unwanted := range got {
				t.Errorf("unwanted: %s", unwanted)
			}
		})
	}
}

func TestWatchedVariables(t *testing.T) {
	s, err := load(t.Context(), filepath.Join("testdata", "lazy"))
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, v := range p.upgrades.Variables {
		if !v.Ignored {
			names = append(names, v.Var.Name())
		}
	}
	const watched = "copied passed returned ranged called sliced stored timed stamp changed current first"
	if got := strings.Join(names, " "); got != watched {
		t.Errorf("the watched variables are %s, want %s", got, watched)
	}
	if want := []string{"lazy.ignored"}; !slices.Equal(p.upgrades.Config.Dropped, want) {
		t.Errorf("an upgrade may discard %v, want %v", p.upgrades.Config.Dropped, want)
	}
}

func TestRandomValues(t *testing.T) {
	s, err := load(t.Context(), filepath.Join("testdata", "random"))
	if err != nil {
		t.Fatal(err)
	}
	p, _, err := s.analyze()
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]bool{"T.key": false, "T.aead": true, "T.users": false, "user.token": false, "T.started": false,
		"T.uptime": true, "T.salt": false, "T.nested": false, "T.nested.id": false, "random.epoch": false,
		"T.option": false, "T.once": false, "T.clocked": false}
	if !maps.Equal(p.upgrades.Config.Random, want) {
		t.Errorf("got %v, want %v", p.upgrades.Config.Random, want)
	}
}

func TestLibraryGoroutines(t *testing.T) {
	s, err := load(t.Context(), testfiles.Write(t, map[string]string{
		"go.mod":             "module m\ngo 1.24\nrequire example.com/db v1.0.0\n",
		"vendor/modules.txt": "# example.com/db v1.0.0\n## explicit; go 1.24\nexample.com/db\n",
		"vendor/example.com/db/db.go": `package db
			import "time"
			func Open() { go Sweep() }
			func Accepted() { go Sweep() }
			func Maybe(sweeps bool) { if sweeps { go Sweep() } }
			func Idle() { go func() { select {} }() }
			func Sweep() { for range time.Tick(1) {} }`,
		"m.go": `package m
			import "example.com/db"
			//lockstep:drop example.com/db.Accepted
			type T int
			func New() *T { db.Open(); db.Accepted(); db.Maybe(false); db.Idle(); go db.Sweep(); return nil }
			func (*T) Put() {}`,
	}))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.analyze(); err != nil {
		t.Fatal(err)
	}
	if w := s.warnings; len(w) != 2 || !strings.HasSuffix(w[0], "drop example.com/db.Open") ||
		!strings.HasSuffix(w[1], "drop m.New") {
		t.Errorf("the warnings are %q", w)
	}
}

func TestBlamesDiskStore(t *testing.T) {
	for text, want := range map[string]bool{
		"# m/a\na.go:1: x\n# github.com/boltdb/bolt\ndb.go:1: x":             true,
		"package m\n\timports modernc.org/sqlite: build constraints exclude": true,
		"# github.com/outcaste-io/ristretto/z":                               true,
		"# example.com/thunderbolt":                                          false,
		"# m\na.go:1: could not import go.etcd.io/bbolt":                     false,
	} {
		if got := blamesDiskStore(text); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}

func TestNotAProgram(t *testing.T) {
	const mod = "module m\ngo 1.24\n"
	withDatabase := func(requirement, imports string) map[string]string {
		return map[string]string{
			"go.mod":       mod + "require go.etcd.io/bbolt v1.0.0\nreplace go.etcd.io/bbolt => ./bbolt\n" + requirement,
			"bbolt/go.mod": "module go.etcd.io/bbolt",
			"bbolt/db.go":  "package bbolt\nvar _ = mapFile",
			"a.go":         "package a\nimport _ \"go.etcd.io/bbolt\"\n" + imports,
		}
	}
	for _, c := range []struct {
		name, want string
		files      map[string]string
	}{
		{"empty", "without Go files", nil},
		{"no module", "go mod init", map[string]string{"a.go": "package a"}},
		{"only tests", "only test files", map[string]string{"go.mod": mod, "a_test.go": "package a"}},
		{"syntax", `a.go:2:\d+: syntax error`, map[string]string{"go.mod": mod, "a.go": "package a\nfunc {"}},
		{"main", "a.go:1: package main", map[string]string{"go.mod": mod, "a.go": "package main\nfunc main() {}"}},
		{"no New", `a.go:1: package a needs func New`, map[string]string{"go.mod": mod, "a.go": "package a"}},
		{"value", `a.go:3: New must return \*T`,
			map[string]string{"go.mod": mod, "a.go": "package a\ntype T int\nfunc New() T { return 0 }"}},
		{"no update left", `(?s)a.go:4: Watch is left out.*a.go:3: \*T has no update left`,
			map[string]string{"go.mod": mod,
				"a.go": "package a\ntype T int\nfunc New() *T { return nil }\nfunc (*T) Watch(func()) {}\n" +
					"func (*T) Invariant() bool { return true }"}},
		{"raft.FSM", `a.go:5: Apply makes this package a raft.FSM, which also needs Snapshot`, map[string]string{
			"go.mod":       mod + "require github.com/hashicorp/raft v1.0.0\nreplace github.com/hashicorp/raft => ./raft",
			"raft/go.mod":  "module github.com/hashicorp/raft",
			"raft/raft.go": "package raft\ntype Log struct{ Data []byte }",
			"a.go": "package a\nimport \"github.com/hashicorp/raft\"\ntype T int\nfunc New() *T { return nil }\n" +
				"func (*T) Apply(*raft.Log) any { return nil }\nfunc (*T) Get() {}"}},
		{"database", `(?s)undefined: mapFile.*cannot run a database on disk.*lockstepFSM`, withDatabase("", "")},
		{"named like a database", `undefined: mapFile$`, map[string]string{"go.mod": mod,
			"bbolt/db.go": "package bbolt\nvar _ = mapFile", "a.go": "package a\nimport _ \"m/bbolt\""}},
		{"database and a missing module", `mapFile\nA module is missing.*first$`,
			withDatabase("require example.com/gone v1.0.0", `import _ "example.com/gone"`)},
		{"database and a module that go.mod lacks", `mapFile\nA module is missing.*first$`,
			withDatabase("", `import _ "example.com/gone"`)},
		{"no method", `a.go:3: \*T has no exported method`,
			map[string]string{"go.mod": mod, "a.go": "package a\ntype T int\nfunc New() *T { return nil }"}},
	} {
		_, err := Build(t.Context(), testfiles.Write(t, c.files), Options{})
		if err == nil || !regexp.MustCompile(c.want).MatchString(err.Error()) {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}
