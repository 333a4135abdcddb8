package gobuild

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestInputs(t *testing.T) {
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
			got, err := Inputs(t.Context(), filepath.Join(root, "app"), Flags{Args: c.flags, Dir: root})
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range strings.Fields(c.want) {
				if !slices.Contains(got, filepath.Join(root, name)) {
					t.Errorf("%s is not among %q", name, got)
				}
			}
			for _, name := range strings.Fields(c.unwanted) {
				if slices.Contains(got, filepath.Join(root, name)) {
					t.Errorf("%s is an input", name)
				}
			}
		})
	}
}
