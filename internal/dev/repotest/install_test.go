package repotest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// outside runs commands as a user who got this module from a git URL and works in an unrelated folder.
type outside struct {
	t   *testing.T
	dir string
	env []string
}

func newOutside(t *testing.T) *outside {
	t.Helper()
	if os.Getenv("LOCKSTEP_INSTALL") == "" {
		t.Skip("builds the command outside the checkout: make installs")
	}
	return &outside{t: t, dir: t.TempDir(), env: append(os.Environ(), "GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"), "GOSUMDB=off", "GOWORK=off")}
}

func (o *outside) run(name string, args ...string) string {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), 8*time.Minute)
	defer cancel()
	command := exec.CommandContext(ctx, name, args...)
	command.Dir, command.Env = o.dir, o.env
	out, err := command.CombinedOutput()
	if err != nil {
		o.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func (o *outside) write(name, text string) {
	o.t.Helper()
	if err := os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o644); err != nil {
		o.t.Fatal(err)
	}
}

// checkout is the absolute path of this module, which must be a git checkout.
func checkout(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		t.Skip("not a git checkout")
	}
	return root
}

// TestInstallFromAGitURL: go installs the command from any git URL, as docs/install.md says; its version names the commit; and
// it does its main job in a folder that is no checkout.
func TestInstallFromAGitURL(t *testing.T) {
	o := newOutside(t)
	commit := o.fromAGitURL()
	// A new commit's packages are all new to the build cache. That they compile is what counts here, and without optimisation that is quicker.
	o.run("go", "install", "-gcflags=github.com/lockstep-raft/lockstep/...=-N -l -dwarf=false", "github.com/lockstep-raft/lockstep/cmd/cluster@"+commit)
	if said := o.run("./cluster", "--version"); !strings.Contains(said, commit[:12]) {
		t.Errorf("the version is %q, want commit %s in it", said, commit[:12])
	}
	if said := o.run("./cluster", "run", "--rounds", "40"); !strings.Contains(said, "AGREED") {
		t.Errorf("cluster run outside the checkout says:\n%s", said)
	}
}

// fromAGitURL lets go install this module's commands, at the commit that it returns, from a URL of our own.
func (o *outside) fromAGitURL() (commit string) {
	t := o.t
	t.Helper()
	root := checkout(t)
	o.run("git", "clone", "--quiet", "--bare", root, "lockstep.git")
	commit = o.run("git", "-C", "lockstep.git", "rev-parse", "HEAD")
	o.write("gitconfig", "[url \"file://"+o.dir+"/lockstep.git\"]\n\tinsteadOf = https://github.com/lockstep-raft/lockstep\n")
	cache := o.run("go", "env", "GOMODCACHE")
	o.env = append(o.env, "GIT_CONFIG_GLOBAL="+filepath.Join(o.dir, "gitconfig"), "GIT_TERMINAL_PROMPT=0", "GOPRIVATE=github.com/lockstep-raft/*",
		"GOBIN="+o.dir, "GOPROXY=file://"+filepath.Join(cache, "cache", "download")+","+o.run("go", "env", "GOPROXY"))
	t.Cleanup(func() { // what this commit left in the cache of modules
		found, _ := filepath.Glob(filepath.Join(cache, "github.com", "lockstep-raft", "lockstep@*"+commit[:12]))
		for _, dir := range append(found, filepath.Join(cache, "cache", "download", "github.com", "lockstep-raft")) {
			_ = os.RemoveAll(dir)
		}
	})
	return commit
}

// TestVersionNamesTheCommit: a build in a checkout records its commit.
func TestVersionNamesTheCommit(t *testing.T) {
	o := newOutside(t)
	root := checkout(t)
	if info, err := os.Stat(filepath.Join(root, ".git")); err != nil || !info.IsDir() {
		t.Skip("go records no commit in a linked work tree")
	}
	binary := filepath.Join(o.dir, "cluster")
	o.dir = root
	commit := o.run("git", "rev-parse", "HEAD")
	o.run("go", "build", "-buildvcs=true", "-o", binary, "./cmd/cluster")
	flag, command := o.run(binary, "--version"), o.run(binary, "version")
	if flag != command || !strings.Contains(flag, commit) {
		t.Errorf("--version says %q, the command version %q, want both to name %s", flag, command, commit)
	}
}

const elsewhere = `package main

import (
	"context"
	"fmt"
	"os"

	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/chaos/sim/plant"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

func main() {
	if sim.IsChild() {
		sim.Serve(plant.Find)
	}
	trie := pagetrie.FromSorted([]pagetrie.Entry{{Key: 7, Value: 8}})
	pool, remove, err := sim.TempPool()
	if err != nil {
		panic(err)
	}
	text, err := os.Open(os.Args[1])
	if err != nil {
		panic(err)
	}
	p, err := plan.Parse(text, os.Args[1])
	if err != nil {
		panic(err)
	}
	outcome := pool.Run(context.Background(), sim.Job{Plan: p})
	fmt.Println(trie.Len(), outcome.Result.Verdict.Sentence, remove())
}
`

// TestModulesElsewhere: a program outside this repository uses packages of the module, and runs the simulator.
func TestModulesElsewhere(t *testing.T) {
	o := newOutside(t)
	root, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile("go.sum")
	if err != nil {
		t.Fatal(err)
	}

	o.write("main.go", elsewhere)
	o.write("short.plan", "lockstep-plan 1\nseed 1\ntime run=5s quiet=10s\nworkload name=demo seed=1 clients=2\n"+
		"replica 1\nreplica 2\nreplica 3\n")
	o.write("go.mod", "module example.org/mine\n\ngo 1.27.5\n\nrequire github.com/lockstep-raft/lockstep v0.0.0\n"+
		"replace github.com/lockstep-raft/lockstep => "+root+"\n")
	o.write("go.sum", string(sums))

	o.run("go", "build", "-mod=mod", "-o", "mine", ".")
	said := o.run("./mine", "short.plan")
	if !strings.HasPrefix(said, "1 ") || !strings.Contains(said, "the same root after every one of") {
		t.Errorf("the program says: %s", said)
	}
}

// TestWithoutACCompiler: building the command without cgo says at once what is missing.
func TestWithoutACCompiler(t *testing.T) {
	command := exec.Command("go", "build", "-o", os.DevNull, "./cmd/cluster")
	command.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := command.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "needs_a_C_compiler_and_CGO_ENABLED_1") || strings.Contains(string(out), "undefined") {
		t.Errorf("go build without cgo says (%v):\n%s", err, out)
	}
}
