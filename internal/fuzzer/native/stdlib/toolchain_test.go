package stdlib

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

// fakeRoot returns a GOROOT whose files have only the anchors, each as change returns it.
func fakeRoot(t *testing.T, change func(anchor string) string) string {
	files := map[string]string{}
	for _, e := range edits {
		files["src/"+e.file] += change(e.anchor) + "\n"
	}
	return testfiles.Write(t, files)
}

func unchanged(anchor string) string { return anchor }

func TestEditsKeepLineNumbers(t *testing.T) {
	goroot, _, _ := goEnv(t)
	files, err := overlay(goroot)
	must(t, err)
	for name, text := range files {
		if filepath.Base(name) == addedName {
			continue
		}
		before, err := os.ReadFile(name)
		must(t, err)
		if bytes.Equal(text, before) || bytes.Count(text, []byte("\n")) != bytes.Count(before, []byte("\n")) {
			t.Errorf("%s is not edited, or has another number of lines", name)
		}
	}
}

func TestUnknownLibraryIsNotEdited(t *testing.T) {
	const last = "var globalRandGenerator"
	for _, tc := range []struct{ name, version, lastAnchor, want string }{
		{name: "an older Go", version: "go1.25.3", lastAnchor: last, want: "go1.25.3, only those of go1.26 to"},
		{name: "a newer Go", version: "go1.99.0", lastAnchor: last, want: "go1.99.0, only those of"},
		{name: "a missing anchor", version: "go1.27.3", want: "0 times"},
		{name: "a repeated anchor", version: "go1.26.8 X:boringcrypto", want: "2 times",
			lastAnchor: edits[len(edits)-1].anchor + last},
	} {
		root := fakeRoot(t, func(anchor string) string { return strings.Replace(anchor, last, tc.lastAnchor, 1) })
		got, err := Prepare(root, "", tc.version)
		must(t, err)
		isUnedited := got.Files == nil && got.Go == filepath.Join(root, "bin", "go")
		if !isUnedited || !strings.Contains(got.Uncontrolled, tc.want) {
			t.Errorf("%s: got %+v, want no files and %q", tc.name, got, tc.want)
		}
	}
}

func TestDownloadedToolchainIsLinked(t *testing.T) {
	root := fakeRoot(t, unchanged)
	cache, temporary := filepath.Join(t.TempDir(), "cache"), t.TempDir()
	t.Setenv("TMPDIR", temporary)

	for _, tc := range []struct{ name, gomodcache, cache, wantBelow string }{
		{name: "installed", gomodcache: root + "-modules", cache: cache, wantBelow: root},
		{name: "downloaded", gomodcache: filepath.Dir(root), cache: cache, wantBelow: cache},
		{name: "no cache", gomodcache: filepath.Dir(root), cache: usercache.Off, wantBelow: temporary},
		{name: "an unusable cache", gomodcache: filepath.Dir(root), cache: os.DevNull + "/cache", wantBelow: temporary},
	} {
		t.Setenv(usercache.Variable, tc.cache)
		first, err := Prepare(root, tc.gomodcache, "go1.27.3")
		must(t, err)
		second, err := Prepare(root, tc.gomodcache, "go1.27.3")
		must(t, err)

		goroot := filepath.Dir(filepath.Dir(first.Go))
		if !strings.HasPrefix(goroot, tc.wantBelow) || second.Go != first.Go {
			t.Errorf("%s: go is %s, then %s, want the same below %s", tc.name, first.Go, second.Go, tc.wantBelow)
		}
		isEdited := first.Files[filepath.Join(goroot, "src/runtime/rand.go")] != nil
		if !isEdited || !slices.Equal(first.Env, []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"}) {
			t.Errorf("%s: the overlay or %q is not for %s", tc.name, first.Env, goroot)
		}
	}
}
