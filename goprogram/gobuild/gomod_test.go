package gobuild

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/internal/goclient"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// usesQuota is a program without its go.mod. It imports the module quota, which imports the module limits. Both
// export an error, which the main package and the client would import.
var usesQuota = map[string]string{
	"app/app.go": `package app
import "example.com/quota"
type Meter struct{ used int }
func New() *Meter { return &Meter{} }
func (m *Meter) Use() error { m.used++; return quota.Check(m.used) }`,
	"quota/go.mod": "module example.com/quota\ngo 1.16\nrequire example.com/limits v0.0.0\n",
	"quota/quota.go": `package quota
import ("errors"; "example.com/limits")
var ErrClosed = errors.New("closed")
func Check(used int) error { if used > 9 { return limits.ErrReached }; return nil }`,
	"limits/go.mod":    "module example.com/limits\ngo 1.16\n",
	"limits/limits.go": "package limits\nimport \"errors\"\nvar ErrReached = errors.New(\"reached\")\n",
}

func goIn(t *testing.T, dir string, args ...string) {
	t.Helper()
	if out, err := exec.Command("go", append([]string{"-C", dir}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v: %s", args[0], err, out)
	}
}

func TestBuildKeepsGoMod(t *testing.T) {
	longtest.Require(t, "links many modules")
	allowWorkspaces(t)
	const (
		replaces = "replace example.com/quota => ../quota\nreplace example.com/limits => ../limits\n"
		quota    = "require example.com/quota v0.0.0\n"
		old      = "go 1.16\n" + quota
		indirect = "require example.com/limits v0.0.0 // indirect\n"
	)
	for _, c := range []struct {
		name, goMod, goflags, goWork string
		isVendored                   bool
		// inModule and inClient report whether each names limits.ErrReached.
		inModule, inClient bool
		// isUntidy is set if go build itself would change go.mod.
		isUntidy bool
	}{
		{name: "unlisted", goMod: old},
		{name: "unlisted without a go line", goMod: quota},
		{name: "unlisted under -mod=mod", goMod: old, goflags: "-mod=mod"},
		{name: "unlisted and vendored", goMod: old, isVendored: true},
		{name: "unlisted in a workspace", goMod: old, goWork: "go 1.24\nuse ./app\n", inModule: true, inClient: true},
		{name: "listed by an old go.mod", goMod: old + indirect, inModule: true, inClient: true},
		{name: "indirect", goMod: "go 1.24\n" + quota + indirect, inModule: true, inClient: true},
		{name: "indirect under -mod=mod", goMod: "go 1.24\n" + quota + indirect, goflags: "-mod=mod", inModule: true},
		{name: "incomplete under -mod=mod", goflags: "-mod=mod", inModule: true, isUntidy: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" "+c.goflags)
			t.Setenv("GOPROXY", "off")
			files := maps.Clone(usesQuota)
			files["app/go.mod"] = "module example.com/app\n" + c.goMod + replaces
			if c.goWork != "" {
				files["go.work"] = c.goWork
			}
			root := testfiles.Write(t, files)
			dir := root + "/app"
			if c.isVendored {
				goIn(t, dir, "mod", "vendor")
			}
			before := filesIn(t, root)

			IsCacheCold(t.Context(), dir)
			IsHostCacheCold(t.Context(), dir)
			if _, err := Build(t.Context(), dir, Options{}); err != nil {
				t.Fatal(err)
			}
			s, err := loadWith(t, dir)
			if err != nil {
				t.Fatal(err)
			}
			isReached := func(e goclient.Sentinel) bool { return e.Label == "limits.ErrReached" }
			if got := slices.ContainsFunc(sentinels(s.Code), isReached); got != c.inModule {
				t.Errorf("the module names the error: %t", got)
			}

			written, _, err := Client{Dir: dir + "/client", Program: "app"}.Write(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			client, _ := os.ReadFile(written.File)
			if got := strings.Contains(string(client), "limits.ErrReached"); got != c.inClient {
				t.Errorf("the client names the error: %t", got)
			}
			if !strings.Contains(string(client), "quota.ErrClosed") {
				t.Error("the client lacks the error of a direct dependency")
			}
			if c.goMod != quota && !c.isUntidy {
				goIn(t, dir, "list", "-deps", "./client")
			}

			if err := errors.Join(os.RemoveAll(dir+"/client"), os.RemoveAll(dir+"/internal")); err != nil {
				t.Fatal(err)
			}
			if after := filesIn(t, root); !maps.Equal(before, after) {
				t.Errorf("the files have changed from %.500q to %.500q", before, after)
			}
		})
	}
}

// A module under -mod=mod may leave it to the go command to complete go.mod, also for the tests of a raft.FSM.
func TestInspectionKeepsAnIncompleteGoMod(t *testing.T) {
	longtest.Require(t, "compiles a test")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -mod=mod")
	t.Setenv("GOPROXY", "off")
	root := testfiles.Write(t, map[string]string{
		"app/go.mod": "module app\ngo 1.24\nreplace example.com/raft => ../raft\n",
		"app/app.go": `package app
import ("io"; "example.com/raft")
type FSM struct{}
func (*FSM) Apply(*raft.Log) any { return nil }
func (*FSM) Snapshot() (raft.FSMSnapshot, error) { return nil, nil }
func (*FSM) Restore(io.ReadCloser) error { return nil }`,
		"app/app_test.go": "package app",
		"raft/go.mod":     "module example.com/raft\ngo 1.24\n",
		"raft/raft.go":    hostRaft,
	})
	before, scratch := filesIn(t, root), t.TempDir()

	in, err := Inspect(t.Context(), root+"/app", InspectOptions{Scratch: scratch, Discover: true})
	if err == nil {
		err = in.Compiler.Compile(t.Context(), TestBuild{Dir: root + "/app", Binary: scratch + "/test"})
	}
	if err != nil {
		t.Fatal(err)
	}
	if after := filesIn(t, root); !maps.Equal(before, after) {
		t.Errorf("the files have changed from %q to %q", before, after)
	}
}
