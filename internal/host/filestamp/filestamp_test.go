package filestamp

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestChanges(t *testing.T) {
	write := func(name string) func() error {
		return func() error { return os.WriteFile(name, []byte("new"), 0o644) }
	}
	then := time.Unix(1e9, 0)

	for name, test := range map[string]struct {
		change  func() error
		noticed bool
	}{
		"an edit of the same length": {write("a.go"), true},
		"a new file":                 {write("b.go"), true},
		"a file that was missing":    {write("sub/go.work"), true},
		"a removal":                  {func() error { return os.Remove("a.go") }, true},
		"a replacement with the old time": {func() error {
			return errors.Join(write("sub/a")(), os.Chtimes("sub/a", then, then), os.Rename("sub/a", "a.go"))
		}, true},
		"a swap file": {write(".a.go.swp"), false},
		"a backup":    {write("a.go~"), false},
		"a test":      {write("a_test.go"), false},
		"a log":       {write("up.log"), false},
	} {
		t.Chdir(testfiles.Write(t, map[string]string{"a.go": "old", "up.log": "", "sub/x": ""}))
		if err := os.Chtimes("a.go", then, then); err != nil {
			t.Fatal(err)
		}
		before := Of([]string{".", "a.go", filepath.Join("sub", "go.work")})
		if err := test.change(); err != nil {
			t.Fatal(err)
		}
		if noticed := !maps.Equal(before, before.Again()); noticed != test.noticed {
			t.Errorf("%s: noticed is %t", name, noticed)
		}
	}
}
