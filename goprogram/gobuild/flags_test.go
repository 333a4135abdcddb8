package gobuild

import (
	"context"
	"fmt"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestLinkerVariables(t *testing.T) {
	for _, c := range []struct {
		ldflags []string
		want    string
	}{
		{ldflags: []string{"-s -w"}, want: ""},
		{ldflags: []string{"-s -X a.b=1 -X=a.c=2"}, want: "-X a.b=1 -X a.c=2"},
		{ldflags: []string{`all=-X 'a.b=one two' -X "a.c=it's so"`}, want: `-X 'a.b=one two' -X "a.c=it's so"`},
		{ldflags: []string{"-X a.b=1", "-s"}, want: ""},
		{ldflags: []string{"./cmd=-s"}, want: ""},
		{ldflags: []string{"./cmd=-X a.b=1"}, want: "error"},
		{ldflags: []string{"-X a.b=1", "./cmd=-s"}, want: "error"},
	} {
		variables, err := flagValues{"ldflags": c.ldflags}.linkerVariables()
		got := strings.Join(variables, " ")
		if err != nil {
			got = "error"
		}
		if got != c.want {
			t.Errorf("%q: got %q (%v), want %q", c.ldflags, got, err, c.want)
		}
	}
}

// Each source of the constant Variant gives it another value.
func TestLoadFollowsFlags(t *testing.T) {
	const module = "module app\ngo 1.24\nrequire example.com/dep v1.0.0\n"
	root := testfiles.Write(t, map[string]string{
		"go.mod":  module + "replace example.com/dep => ./dep\n",
		"alt.mod": module + "replace example.com/dep => ./alt\n",
		"o.json":  `{"Replace": {"app/a.go": "overlay.txt"}}`,

		"app/a.go":    "//go:build !fast\npackage a\nimport \"example.com/dep\"\nconst Variant = dep.Variant",
		"app/fast.go": "//go:build fast\npackage a\nconst Variant = `tag`",
		"overlay.txt": "package a; const Variant = `overlay`",
		"dep/go.mod":  "module example.com/dep", "dep/dep.go": "package dep; const Variant = `replacement`",
		"alt/go.mod": "module example.com/dep", "alt/dep.go": "package dep; const Variant = `modfile`",
		"own/go.mod": "module own", "own/a.go": "package a; const Variant = `own module`",

		"vendor/example.com/dep/dep.go": "package dep; const Variant = `vendor`",
		"vendor/modules.txt": "# example.com/dep v1.0.0 => ./dep\n## explicit\nexample.com/dep\n" +
			"# example.com/dep => ./dep\n",
	})
	for _, c := range []struct{ dir, goflags, args, want string }{
		{dir: "app", want: `"vendor"`},
		{dir: "app", args: "-tags=fast", want: `"tag"`},
		{dir: "app", goflags: "-tags=fast -overlay=o.json", args: "-tags= -overlay=", want: `"vendor"`},
		{dir: "app", args: "-mod=mod", want: `"replacement"`},
		{dir: "app", args: "-mod=mod -modfile=alt.mod", want: `"modfile"`},
		{dir: "app", goflags: "-mod=mod -modfile=alt.mod", want: `"modfile"`},
		{dir: "app", args: "-overlay=o.json", want: `"overlay"`},
		{dir: "app", goflags: "-overlay=o.json", want: `"overlay"`},
		{dir: "app", args: "-overlay=missing.json", want: "cannot follow -overlay"},
		{dir: "app", goflags: "-ldflags=-X=app.v=1", want: "-checklinkname=0 -X app.v=1]"},
		{dir: "app", args: "-gcflags=all=-N", want: `"vendor"`},
		{dir: "app", args: "-gcflags=-lang=go1.21", want: "cannot follow -lang=go1.21"},
		{dir: "own", args: "-mod=vendor -modfile=alt.mod", want: `"own module" [-modfile does not apply`},
	} {
		t.Setenv("GOFLAGS", "-buildvcs=false "+c.goflags)
		dir, got := filepath.Join(root, c.dir), ""
		err := withSettings(t.Context(), dir, Flags{Args: strings.Fields(c.args), Dir: root},
			func(ctx context.Context) error {
				s, err := load(ctx, dir)
				if err == nil {
					variant := s.Root.Types.Scope().Lookup("Variant").(*types.Const)
					got = fmt.Sprint(variant.Val(), s.warnings, linkFlags(s.settings))
				}
				return err
			})
		if got = fmt.Sprint(got, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
