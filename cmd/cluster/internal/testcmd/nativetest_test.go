package testcmd

import (
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/native/gotest"
)

func TestADifferentNativeTestIsKept(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct{ source, want string }{
		{source: "one", want: "a_test.go"},
		{source: "two", want: "2/a_test.go"},
		{source: "one", want: "a_test.go"},
		{source: "three", want: "3/a_test.go"},
	} {
		got, err := saveNativeTest(dir, &gotest.NativeTest{File: "a_test.go", Source: []byte(c.source)})
		if err != nil || got != filepath.Join(dir, c.want) {
			t.Errorf("%s: got %s, %v; want %s", c.source, got, err, c.want)
		}
	}
}
