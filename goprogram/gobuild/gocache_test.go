package gobuild

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// The package has no New, so that the build ends before it compiles Go's runtime with a cold cache.
func TestUnwritableGoCache(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo 1.24\n", "a.go": "package a"})
	for name, home := range map[string]string{"unwritable home": filepath.Join(dir, "a.go"), "no home": ""} {
		t.Run(name, func(t *testing.T) {
			temp := t.TempDir()
			for key, value := range map[string]string{"HOME": home, "GOCACHE": "", "XDG_CACHE_HOME": "", "TMPDIR": temp} {
				t.Setenv(key, value)
			}
			if _, err := Build(t.Context(), dir, Options{}); err == nil || !strings.Contains(err.Error(), "needs func New") {
				t.Errorf("Build returned %v, want a refusal", err)
			}
			if _, err := EditableInputs(t.Context(), dir); err != nil {
				t.Errorf("EditableInputs returned %v", err)
			}
			if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
				t.Errorf("the temporary directory has %v (%v)", left, err)
			}
		})
	}
}

func TestACacheThatDoesNotExistYetIsWritable(t *testing.T) {
	t.Setenv("GOCACHE", filepath.Join(t.TempDir(), "new", "go-build"))
	if !isGoCacheWritable(t.Context()) {
		t.Error("a new user's first build would not be cached")
	}
}

func TestEachPlatformsCacheIsColdUntilItsFirstBuild(t *testing.T) {
	t.Setenv("GOCACHE", t.TempDir())
	t.Setenv("GOFLAGS", "-gcflags=-e")
	dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo 1.24\n", "a.go": "package a"})

	for _, forHost := range []bool{false, true} {
		isCold := IsCacheCold
		if forHost {
			isCold = IsHostCacheCold
		}
		if !isCold(t.Context(), dir) {
			t.Errorf("forHost=%v: warm before a build", forHost)
		}

		// A whole program would take a minute.
		err := withSettings(t.Context(), dir, Flags{}, func(ctx context.Context) error {
			settingsOf(ctx).forHost = forHost
			_, err := goCommand(ctx, dir, "build", "internal/abi")
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if isCold(t.Context(), dir) {
			t.Errorf("forHost=%v: cold after a build", forHost)
		}
	}
}
