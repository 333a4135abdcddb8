package gobuild

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/filestamp"
)

func TestInputs(t *testing.T) {
	allowWorkspaces(t)
	const requires = "module app\ngo 1.24\nrequire example.com/dep v1.0.0\n"
	for _, c := range []struct {
		name  string
		files map[string]string
		flags []string
		// want and unwanted are lists of paths.
		want, unwanted string
	}{{
		name: "packages",
		files: map[string]string{
			"go.mod": "module app\ngo 1.24\n", "app/a.go": `package a; import _ "app/lib"`, "app/a_test.go": "package a",
			"lib/lib.go":     "package lib\nimport \"embed\"\n//go:embed data more/*/x\nvar words embed.FS\n",
			"lib/data/words": "one", "lib/data/a/b/.hidden": "", "lib/more/a/x": "", "lib/more/b/c/y": "",
			"unused/unused.go": "package unused",
		},
		want: "app app/a.go go.mod go.sum lib lib/lib.go lib/data lib/data/words lib/data/a/b lib/more lib/more/b " +
			"app/go.mod app/go.work go.work ../go.work vendor",
		unwanted: "app/a_test.go unused lib/more/b/c ../go.mod",
	}, {
		name: "the tag of a raft.FSM in a dependency",
		files: map[string]string{
			"go.mod": "module app\ngo 1.27\n", "app/a.go": `package a; import _ "app/lib"`, "lib/lib.go": "package lib",
			"lib/tagged.go": "//go:build lockstep\npackage lib\nimport _ \"app/helper\"", "helper/h.go": "package helper",
		},
		want: "lib/tagged.go helper/h.go",
	}, {
		name: "vendor",
		files: map[string]string{
			"go.mod": requires, "app/a.go": `package a; import _ "example.com/dep"`,
			"vendor/modules.txt":            "# example.com/dep v1.0.0\n## explicit; go 1.24\nexample.com/dep\n",
			"vendor/example.com/dep/dep.go": "package dep",
		},
		want: "vendor/modules.txt vendor/example.com/dep vendor/example.com/dep/dep.go",
	}, {
		name: "workspace",
		files: map[string]string{
			"go.work": "go 1.24\nuse ./app\nuse ./other\n", "app/go.mod": "module app\ngo 1.24\n", "app/a.go": "package a",
			"other/go.mod": "module other\ngo 1.24\nreplace example.com/dep => ../dep\n",
		},
		want: "go.work go.work.sum vendor app/go.mod other/go.mod other/go.sum dep/go.mod",
	}, {
		name: "flags",
		files: map[string]string{
			"go.mod": requires, "alt.mod": requires + "replace example.com/dep => ./dep\n", "app/a.go": "package a",
			"o.json": `{"Replace": {"app/a.go": "new.txt"}}`, "new.txt": `package a; import _ "example.com/dep"`,
			"dep/go.mod": "module example.com/dep\n", "dep/dep.go": "package dep",
		},
		flags: []string{"-modfile=alt.mod", "-overlay=o.json"},
		want:  "alt.mod alt.sum o.json new.txt dep/go.mod dep/dep.go",
	}} {
		t.Run(c.name, func(t *testing.T) {
			root := testfiles.Write(t, c.files)
			in := inputs{}
			if _, err := in.addBuild(t.Context(), filepath.Join(root, "app"), Flags{Args: c.flags, Dir: root}); err != nil {
				t.Fatal(err)
			}
			got := in.paths()
			for name := range strings.FieldsSeq(c.want) {
				if !slices.Contains(got, filepath.Join(root, name)) {
					t.Errorf("%s is not among %q", name, got)
				}
			}
			for name := range strings.FieldsSeq(c.unwanted) {
				if slices.Contains(got, filepath.Join(root, name)) {
					t.Errorf("%s is an input", name)
				}
			}
		})
	}
}

func TestWatchNoticesEmbeddedFiles(t *testing.T) {
	root := testfiles.Write(t, map[string]string{
		"go.mod": "module app\ngo 1.24\n",
		"a.go": "package a\nimport \"embed\"\n" +
			"//go:embed all:every plain star/* *.txt deep/*/x .env \"a b\"\nvar files embed.FS\n",
		"every/a": "", "every/.old": "", "every/.git/HEAD": "", "every/module/go.mod": "module other\n",
		"plain/a": "", "plain/.cache/a": "", "star/a": "", "star/sub/a": "", "a.txt": "", "deep/a/x": "", ".env": "",
		"a b/a": "", "every/module/a": "",
	})
	t.Chdir(root)
	inputs, err := EditableInputs(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}

	// check makes each change on top of the earlier ones.
	check := func(want bool, verb string, change func(name string) error, names ...string) {
		t.Helper()
		for _, name := range names {
			w := filestamp.NewWatch(func() []filestamp.Input { return inputs })
			w.Mark()
			if err := change(name); err != nil {
				t.Fatal(err)
			}
			if got := w.HasChanged(); got != want {
				t.Errorf("%s %s: noticed is %t", verb, name, got)
			}
		}
	}
	write := func(name string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte("new"), 0o644))
	}
	lock := func(name string) error { return os.Symlink("user@host.1", name) }

	embedded := []string{"every/.defaults", "every/_a", "every/a_test.go", "every/a~", "every/#a#", "every/.new/.new/.a",
		"plain/a_test.go", "plain/a~", "plain/new/new/a", "star/.a", "star/.new/a", "star/sub/a~", ".b.txt", "#b.txt",
		"deep/.new/x", "a b/a~"}
	check(true, "create", write, embedded...)
	check(true, "remove", os.Remove, embedded...)
	check(true, "edit", write, "every/.old", ".env", "plain/a")
	check(true, "remove", os.Remove, "every/.old", ".env", "every/module/go.mod")

	check(false, "create", write, ".a.go.swp", ".a.txt.swp", "a.txt~", "a_test.go", "plain/.a.swp", "plain/_a",
		"plain/.cache/b", "star/sub/.a.swp", "deep/a/x~", "deep/a/y", "every/.git/index")
	check(false, "link", lock, ".#a.txt", "every/.#a")
}

func TestEditableInputsLeaveOutTheModuleCache(t *testing.T) {
	root := testfiles.Write(t, map[string]string{
		"go.mod":           "module app\ngo 1.24\nrequire example.com/dep v1.0.0\nreplace example.com/dep => ./cache/dep\n",
		"a.go":             `package a; import _ "example.com/dep"`,
		"cache/dep/go.mod": "module example.com/dep\ngo 1.24\n", "cache/dep/a": "",
		"cache/dep/dep.go": "package dep\nimport _ \"embed\"\n//go:embed a\nvar a string\n",
	})
	t.Setenv("GOMODCACHE", filepath.Join(root, "cache"))
	inputs, err := EditableInputs(t.Context(), root)
	isCached := func(in filestamp.Input) bool { return strings.HasPrefix(in.Path, filepath.Join(root, "cache")) }
	if err != nil || len(inputs) == 0 || slices.ContainsFunc(inputs, isCached) {
		t.Errorf("the inputs are %q, with the error %v", inputs, err)
	}
}
