package gobuild

import (
	"archive/zip"
	"bytes"
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// diskModule needs two patches: package sys has no files for wasip1, and its importer lacks a function.
var diskModule = map[string]string{
	"go.mod": "module example.com/disk\n\ngo 1.16\n",
	"disk.go": "package disk\nimport (\n_ \"embed\"\n\"example.com/disk/sys\"\n)\n//go:embed name.txt\nvar Name string\n" +
		"func Save() { syncDir() }\nfunc Lock() { sys.Flock() }\n",
	"name.txt":          "disk",
	"empty.s":           "",
	"sync_linux.go":     "package disk\nfunc syncDir() {}\n",
	"sys/sys_linux.go":  "package sys\nfunc Flock() {}\n",
	"odd/odd.go":        "package odd\nvar N int = size\n",
	"odd/odd_linux.go":  "package odd\nconst size = 1\n",
	"odd/odd_wasip1.go": "package odd\nconst size = \"\"\n",
	"typo/typo.go":      "package typo\nfunc F() { nowhere() }\n",
	"deep/deep.go":      "package deep\nimport _ \"example.com/disk/odd\"\n",
}

const (
	usesDiskMod = "module app\ngo 1.24\nrequire example.com/disk v1.0.0\n"
	usesDisk    = "package a\nimport \"example.com/disk\"\ntype T struct{}\nfunc New() *T { return &T{} }\n" +
		"func (*T) Name() string { return disk.Name }\nfunc (*T) Lock() { disk.Lock() }\n"
)

// serveDiskModule makes the go command find diskModule in a directory, also as example.com/fork.
func serveDiskModule(t *testing.T) {
	served := map[string]string{}
	for _, path := range []string{"example.com/disk", "example.com/fork"} {
		var archive bytes.Buffer
		w := zip.NewWriter(&archive)
		for name, text := range diskModule {
			f, err := w.Create(path + "@v1.0.0/" + name)
			if err == nil {
				_, err = f.Write([]byte(text))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		served[path+"/@v/v1.0.0.zip"] = archive.String()
		served[path+"/@v/v1.0.0.mod"] = diskModule["go.mod"]
		served[path+"/@v/v1.0.0.info"] = `{"Version": "v1.0.0"}`
	}

	t.Setenv("GOPROXY", "file://"+testfiles.Write(t, served))
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GONOSUMDB", "example.com")
	t.Setenv("GOFLAGS", "-modcacherw")
}

// writeDiskUser writes a program that uses diskModule, with other files, and runs a go command there.
func writeDiskUser(t *testing.T, other map[string]string, command string) string {
	files := map[string]string{"go.mod": usesDiskMod, "a.go": usesDisk}
	maps.Copy(files, other)
	dir := testfiles.Write(t, files)
	cmd := exec.Command("go", strings.Fields(command)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go %s: %v: %s", command, err, out)
	}
	return dir
}

func loadWith(t *testing.T, dir string, flags ...string) (s *source, err error) {
	err = withSettings(t.Context(), dir, Flags{Args: flags}, func(ctx context.Context) error {
		s, err = load(ctx, dir)
		return err
	})
	return s, err
}

func TestDependenciesArePatched(t *testing.T) {
	longtest.Require(t, "runs the go command many times")
	allowWorkspaces(t)
	serveDiskModule(t)
	for _, c := range []struct {
		name, command string
		files         map[string]string
		flags         []string
	}{
		{name: "module cache", command: "mod tidy", flags: []string{"-mod=mod"}},
		{name: "no checksums", command: "version", flags: []string{"-mod=mod"}},
		{name: "vendor", command: "mod tidy"},
		{name: "workspace", command: "mod tidy", files: map[string]string{"go.work": "go 1.24\nuse .\n"}},
		{name: "replaced", command: "mod tidy",
			files: map[string]string{"go.mod": usesDiskMod + "replace example.com/disk => example.com/fork v1.0.0\n"}},
		{name: "modfile", command: "mod tidy -modfile=other.mod", flags: []string{"-modfile=other.mod"},
			files: map[string]string{"go.mod": "module app\ngo 1.24\n", "other.mod": usesDiskMod}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := writeDiskUser(t, c.files, c.command)
			if c.name == "vendor" {
				if out, err := exec.Command("go", "-C", dir, "mod", "vendor").CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}

			before := filesIn(t, dir)
			s, err := loadWith(t, dir, c.flags...)
			if err != nil {
				t.Fatal(err)
			}
			want := patchWarning("example.com/disk/sys", nil) + "\n" + patchWarning("example.com/disk", []string{"syncDir"})
			if got := strings.Join(s.warnings, "\n"); got != want || len(s.UserPackages) != 1 {
				t.Errorf("the user has %d packages, and the warnings are:\n%s", len(s.UserPackages), got)
			}
			if !maps.Equal(before, filesIn(t, dir)) {
				t.Error("the user's module has changed")
			}
			if _, err := (inputs{}).addBuild(t.Context(), dir, Flags{Args: c.flags}); err != nil {
				t.Error(err)
			}
		})
	}
}

func filesIn(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		text, _ := os.ReadFile(path) // a directory has none
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestOtherErrorsAreNotPatched(t *testing.T) {
	serveDiskModule(t)
	for source, want := range map[string]string{
		`import _ "example.com/disk/deep"`: "app\n\timports example.com/disk/deep\n\timports example.com/disk/odd\nMove",
		`import _ "example.com/disk/typo"`: "does not compile for this machine either",
		`func f() { onlyOnLinux() }`:       "undefined: onlyOnLinux",
	} {
		dir := writeDiskUser(t, map[string]string{"b.go": "package a\n" + source,
			"b_linux.go": "package a\nfunc onlyOnLinux() {}"}, "mod tidy")
		if _, err := loadWith(t, dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want %q in: %v", source, want, err)
		}
	}
}

func TestPatchLosesNoInitialization(t *testing.T) {
	for _, c := range []struct{ name, common, host, want string }{
		{name: "init", host: "func init() { size = 4096 }", want: "disk_unix.go:3 has an init function"},
		{name: "import", host: `import _ "example.com/disk/all"`, want: "leaves out disk_unix.go, which imports " +
			"example.com/disk/all, which imports example.com/disk/driver, where driver.go:2 has an init function"},
		{name: "standard import", host: `import _ "image/png"`, want: "imports image/png, which registers itself"},
		{name: "import that remains", common: `import _ "example.com/disk/driver"`,
			host: `import _ "example.com/disk/all"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := loadWith(t, testfiles.Write(t, map[string]string{
				"go.mod": usesDiskMod + "replace example.com/disk => ./disk\n",
				"a.go":   "package a\nimport _ \"example.com/disk\"\n",

				"disk/go.mod":           "module example.com/disk\ngo 1.24\n",
				"disk/disk.go":          "package disk\n" + c.common + "\nvar size int\nfunc Save() { syncDir() }\n",
				"disk/disk_unix.go":     "//go:build unix\npackage disk\n" + c.host + "\nfunc syncDir() {}\n",
				"disk/all/all.go":       "package all\nimport _ \"example.com/disk/driver\"\n",
				"disk/driver/driver.go": "package driver\nfunc init() { println() }\n",
			}))
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got the error %v, want %q", err, c.want)
			}
		})
	}
}

func TestPatchedBuildIsReproducibleAndTraps(t *testing.T) {
	longtest.Require(t, "links a module")
	serveDiskModule(t)
	files := map[string]string{"b.go": "package a\nimport \"example.com/disk\"\n" +
		"func init() {\ndefer func() { recover() }()\ndisk.Save()\n}\n"}
	u := startProgram(t, writeDiskUser(t, files, "mod tidy"), canister.OptBaseline)
	u.apply(u.change(fsm.KindInstall), `^trapped.*reached example.com/disk.syncDir, which is missing on wasip1`)

	again, err := Build(t.Context(), writeDiskUser(t, files, "mod tidy"), Options{})
	if err != nil || !bytes.Equal(again.Wasm, u.module.Wasm) {
		t.Errorf("a copy in another directory gives another module (%v)", err)
	}
}
