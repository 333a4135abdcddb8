package gitrev

import (
	"strings"
	"testing"
)

func TestMissingNamesOnlyNeededFiles(t *testing.T) {
	setUp(t, `module .; mkdir -p app/dist other gen/pb cache/pb; printf '*.pb.go\ndist\n*.sql\n.env\n' >.gitignore
		echo '//go:embed *.sql all:dist' >app/a.go
		touch other/b.go app/.env app/dist/x.js app/s.sql other/s.sql gen/pb/p.pb.go cache/pb/p.pb.go
		echo 'package app; const step = 1; func (*Op) String()' >app/c.pb.go
		echo 'package app; func (Kind) String() { var step int }' >app/d.pb.go
		echo 'package other; var step int; type Put int' >other/c.pb.go; commit v1`)
	tree := mustExtract(t, "repo/app", "v1")

	for output, want := range map[string]string{
		"./a.go:3:4: undefined: step":     "app/c.pb.go",
		"app/a.go:3:4: undefined: pb.Put": "other/c.pb.go",
		"a.go:3:4: undefined: typo":       "",

		"a.go:3:4: k.String undefined (type Kind has no field or method String)": "app/d.pb.go",
		"no required module provides package example.com/m/gen/pb; to add it":    "gen/pb/p.pb.go",
		"pattern *.sql: no matching files found":                                 "app/s.sql",
		"a.go:3:4: pattern all:dist: no matching files found":                    "app/dist/x.js",
		"# example.com/m/app\na.go:3:4: syntax error":                            "",
	} {
		got := strings.Join(tree.Missing(t.Context(), output), "\n")
		if want != "" {
			check(t, got, `lacks "`+want+`", which git ignores`)
		} else if got != "" {
			t.Errorf("%s: got %s", output, got)
		}
	}
}

func TestMissingNamesASubmodule(t *testing.T) {
	setUp(t, twoVersions+`git update-index --add --cacheinfo "160000,$(git rev-parse HEAD),kit"; git commit -qm kit`)
	check(t, mustExtract(t, "repo/app", "HEAD").Missing(t.Context(), ""), `lacks the submodule "kit"`)
}
