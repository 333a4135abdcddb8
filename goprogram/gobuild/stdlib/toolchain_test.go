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
	files := map[string]string{"bin/go": "the command", "src/runtime/proc.go": "package runtime"}
	for _, e := range edits {
		files["src/"+e.file] += change(e.anchor) + "\n"
	}
	return testfiles.Write(t, files)
}

func TestEditsKeepLineNumbers(t *testing.T) {
	goroot, version := goEnv(t)
	files, err := editedFiles(goroot, version)
	must(t, err)
	for name, text := range files {
		if strings.HasPrefix(filepath.Base(name), addedPrefix) {
			continue
		}
		before, err := os.ReadFile(filepath.Join(goroot, name))
		must(t, err)
		if bytes.Equal(text, before) || bytes.Count(text, []byte("\n")) != bytes.Count(before, []byte("\n")) {
			t.Errorf("%s is not edited, or has another number of lines", name)
		}
	}
}

func TestUnknownLibraryIsNotEdited(t *testing.T) {
	const last = "var globalRandGenerator"
	for _, tc := range []struct{ name, version, lastAnchor, want string }{
		{name: "an older Go", version: "go1.26.8", lastAnchor: last, want: "go1.26.8: it knows only Go 1.27"},
		{name: "a newer Go", version: "go1.99.0", lastAnchor: last, want: "go1.99.0: it knows only"},
		{name: "a missing anchor", version: "go1.27.3", want: "0 times"},
		{name: "a repeated anchor", version: "go1.27.3 X:boringcrypto", want: "2 times",
			lastAnchor: edits[len(edits)-1].anchor + last},
	} {
		root := fakeRoot(t, func(anchor string) string { return strings.Replace(anchor, last, tc.lastAnchor, 1) })
		got, err := Prepare(root, tc.version)
		must(t, err)
		if got.Go != filepath.Join(root, "bin", "go") || !strings.Contains(got.Uncontrolled, tc.want) {
			t.Errorf("%s: got %+v, want the usual go and %q", tc.name, got, tc.want)
		}
	}
}

func TestMirrorHasAStablePlace(t *testing.T) {
	root := fakeRoot(t, func(anchor string) string { return anchor })
	cache, temporary := filepath.Join(t.TempDir(), "cache"), t.TempDir()
	t.Setenv("TMPDIR", temporary)

	for _, tc := range []struct{ cache, wantBelow string }{
		{cache: cache, wantBelow: cache},
		{cache: usercache.Off, wantBelow: temporary},
		{cache: os.DevNull + "/cache", wantBelow: temporary},
	} {
		t.Setenv(usercache.Variable, tc.cache)
		first, err := Prepare(root, "go1.27.3")
		must(t, err)
		second, err := Prepare(root, "go1.27.3")
		must(t, err)

		goroot := filepath.Dir(filepath.Dir(first.Go))
		wantEnv := []string{"GOROOT=" + goroot, "GOTOOLCHAIN=local"}
		if !strings.HasPrefix(goroot, tc.wantBelow) || !slices.Equal(second.Env, wantEnv) {
			t.Errorf("cache %s: got %+v, then %+v, want the same below %s", tc.cache, first, second, tc.wantBelow)
		}

		for name, want := range map[string]string{
			"bin/go":              "the command",
			"src/runtime/proc.go": "package runtime",
			"src/runtime/rand.go": "lockstepInit",
			"src/runtime/" + addedPrefix + "runtime.go": FixedSeedsVariable,
		} {
			if text, err := os.ReadFile(filepath.Join(goroot, name)); !strings.Contains(string(text), want) {
				t.Errorf("cache %s: %s lacks %q (%v)", tc.cache, name, want, err)
			}
		}
	}
}
