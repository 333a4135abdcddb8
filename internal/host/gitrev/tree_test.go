package gitrev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// prelude defines the commands of the tests' scripts.
const prelude = `
commit() { git add -A; git commit -qm "$1"; git tag -am "$1" "$1"; }
module() { mkdir -p "$1"; printf 'module example.com/%s\ngo 1.22\n' "$(basename "$1")" >"$1/go.mod"; }
`

// twoVersions makes a repository with the tags v1 and v2.
const twoVersions = `mkdir app; echo one >app/f; commit v1; git branch release
	echo two >app/f; module young; commit v2
`

// setUp runs a script in the new repository "repo" of a new working directory.
func setUp(t *testing.T, script string) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	home := resolveLinks(t.TempDir())
	t.Chdir(home)
	t.Setenv(usercache.Variable, filepath.Join(home, "cache"))
	t.Setenv("GIT_CONFIG_GLOBAL", filepath.Join(home, "config"))
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	t.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(home))
	t.Setenv("GOWORK", "")
	shell(t, `unset $(git rev-parse --local-env-vars)
		printf '[user]\nname=a\nemail=a@example.com\n[protocol "file"]\nallow=always\n' >config
		printf '[uploadpack]\nallowFilter=true\n[maintenance]\nauto=false\n' >>config
		git init -q repo; cd repo;`+script)
}

func shell(t *testing.T, script string, env ...string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", prelude+script)
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func mustExtract(t *testing.T, dir, revision string) *Tree {
	t.Helper()
	tree, err := Extract(t.Context(), dir, revision)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return tree
}

// in runs a script in a tree, and abbreviates the paths in its output.
func in(t *testing.T, tree *Tree, script string) string {
	t.Helper()
	out := shell(t, "cd "+quote(tree.Dir)+";"+script, Env(tree.Dir)...)
	return strings.NewReplacer(tree.Root, "TREE", os.Getenv("PWD"), "HOME").Replace(out)
}

func check(t *testing.T, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); !strings.Contains(text, want) {
		t.Errorf("got %s\nwant %s", text, want)
	}
}

// times lists the files below dir with their times.
func times(dir string) (list string) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, _ error) error {
		list += fmt.Sprintln(path, info.ModTime())
		return nil
	})
	return list
}

func TestFilesAreAsCommitted(t *testing.T) {
	setUp(t, `mkdir app; cd app; echo '* export-ignore export-subst filter=lfs' >.gitattributes
		echo '$Format:%H$' >'a "ü'; echo 'echo runs' >run; chmod +x run; : >empty; echo old >../top
		echo 'version https://git-lfs.github.com/spec/v1' >large; echo outside >../../out
		ln -s ../top relative; ln -s "$PWD/../top" absolute; ln -s ../../out out; commit v1
		echo new >../top; git add -A; git config filter.lfs.smudge 'echo smudged'; ln -s repo/app ../../link`)
	before := times("repo")
	t.Setenv("GIT_DIR", ".git") // as in a hook

	tree := mustExtract(t, "link", "v1")
	check(t, in(t, tree, `pwd; ./run; cat a\ * empty relative absolute out`), "TREE/app runs $Format:%H$ old old outside")
	check(t, tree.Warnings, `Git LFS, such as "large"`)
	check(t, tree.Commit, shell(t, "git -C repo rev-parse HEAD"))
	if times("repo") != before {
		t.Error("the repository has changed")
	}
}

func TestPlaces(t *testing.T) {
	setUp(t, twoVersions+"git worktree add -q ../linked v1")
	check(t, mustExtract(t, "repo/app", "HEAD~1").Dir, mustExtract(t, "repo/app", ":/v1").Dir)
	check(t, in(t, mustExtract(t, "repo/app", "HEAD"), "cat f"), "two")

	t.Setenv(usercache.Variable, usercache.Off)
	tree := mustExtract(t, "linked", "HEAD")
	check(t, in(t, tree, "cat app/f"), "one")
	tree.Close()
	if _, err := os.Stat(filepath.Dir(tree.Root)); err == nil {
		t.Error("the temporary folder is left")
	}
}

func TestThePrintedCommandFetches(t *testing.T) {
	for _, c := range []struct{ flag, revision, want string }{
		{flag: "--depth=1", revision: "v1", want: "shallow clone"},
		{flag: "--depth=1", revision: "HEAD~1", want: "shallow clone"},
		{flag: "--depth=1", revision: "origin/release", want: "shallow clone"},
		{flag: "--no-tags", revision: "v1", want: "no such commit"},
		{flag: "--filter=blob:none", revision: "v1", want: "partial clone"},
		{flag: "--filter=tree:0", revision: "v1", want: "partial clone"},
	} {
		t.Run(c.want, func(t *testing.T) {
			setUp(t, twoVersions+`git clone -q `+c.flag+` "file://$PWD" "../it's mine"`)
			before := times("it's mine")
			_, err := Extract(t.Context(), "it's mine/app", c.revision)
			check(t, err, c.want)
			if times("it's mine") != before {
				t.Errorf("the clone with %s has changed", c.flag)
			}

			_, command, _ := strings.Cut(fmt.Sprint(err), ": git ")
			shell(t, "git "+command)
			check(t, in(t, mustExtract(t, "it's mine/app", c.revision), "cat f"), "one")
		})
	}
}

func TestErrors(t *testing.T) {
	setUp(t, twoVersions+"git clone -q . ../clone")
	for _, c := range []struct{ dir, revision, want string }{
		{dir: "repo", revision: "", want: "invalid revision"},
		{dir: "repo", revision: "--all", want: "invalid revision"},
		{dir: "repo", revision: "^v1", want: "no such commit"},
		{dir: "repo", revision: "v1..v2", want: "no such commit"},
		{dir: "repo", revision: "v1:app", want: "no such commit"},
		{dir: "repo/young", revision: "v1", want: `that revision has no directory "young"`},
		{dir: "clone", revision: "release", want: "use git:origin/release"},
		{dir: ".", revision: "v1", want: "is in no git repository"},
	} {
		_, err := Extract(t.Context(), c.dir, c.revision)
		check(t, err, c.want)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Extract(ctx, "repo", "v1"); !errors.Is(err, context.Canceled) {
		t.Errorf("after an interrupt: %v", err)
	}

	t.Setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
	_, err := Extract(t.Context(), "repo", "v1")
	check(t, err, "git config --global --add safe.directory")

	t.Setenv("PATH", "")
	_, err = Extract(t.Context(), "repo", "v1")
	check(t, err, "git is not in PATH")
}

func TestSubmodule(t *testing.T) {
	setUp(t, twoVersions+`git init -q ../outer; cd ../outer; git submodule -q add "$OLDPWD" sub
		git -C sub checkout -q v1; commit old; git -C sub checkout -q v2; commit new; git clone -q . ../clone`)
	_, command, _ := strings.Cut(strings.Join(mustExtract(t, "clone", "old").Warnings, ""), "run: ")
	shell(t, command)
	check(t, in(t, mustExtract(t, "clone", "old"), "cat sub/app/f"), "one")
}

func TestModulePaths(t *testing.T) {
	const require = "echo 'require example.com/lib v0.0.0' >>app/go.mod;"
	replace := func(path string) string {
		return require + `echo "replace example.com/lib => ` + path + ` // why" >>app/go.mod; commit v1;`
	}
	for _, c := range []struct{ name, script, gowork, want string }{
		{name: "relative", script: replace("../lib"), want: "TREE/lib"},
		{name: "absolute", script: replace(`\"$PWD/lib\"`), want: "TREE/lib"},
		{name: "out and in", script: replace("../../repo/lib"), want: "TREE/lib"},
		{name: "outside", script: replace("../../lib"), want: "HOME/lib"},
		{name: "workspace", script: "go work init app ../lib; commit v1; rm go.work", want: "HOME/lib"},
		{name: "later workspace", script: replace("../lib") + "go work init app ../lib; commit v2", want: "TREE/lib"},
		{name: "untracked workspace", script: "commit v1; module young; go work init app lib young", want: "TREE/lib"},
		{name: "outer workspace", want: "HOME/lib",
			script: `commit v1; printf 'go 1.22\nuse repo/app\nuse (\n\tlib\n)\n' >../go.work`},
		{name: "GOWORK", script: "go work init app lib; mv go.work ci.work; commit v1", gowork: "$PWD/repo/ci.work",
			want: "TREE/lib"},
		{name: "off", script: "go work init app ../lib;" + replace("../lib"), gowork: "off", want: "TREE/lib"},
	} {
		t.Run(c.name, func(t *testing.T) {
			setUp(t, "module app; module lib; module ../lib;"+c.script)
			t.Setenv("GOWORK", os.ExpandEnv(c.gowork))
			tree := mustExtract(t, "repo/app", "v1")
			check(t, in(t, tree, "GOPROXY=off go list -m -f {{.Dir}} all"), "TREE/app "+c.want)
			if isOutside := c.want == "HOME/lib"; isOutside != (tree.Warnings != nil) {
				t.Errorf("the warnings are %q", tree.Warnings)
			}
		})
	}
}
