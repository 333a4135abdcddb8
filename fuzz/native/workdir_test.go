package native

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestCopyLinksToLargeFilesAndOtherPackages(t *testing.T) {
	root := testfiles.Write(t, map[string]string{"go.mod": "", "a/other/testdata/x": "", "a/app/sub/large": "",
		"a/app/testdata/huge": "", "a/app/testdata/in/small": "x"})
	dir := filepath.Join(root, "a/app")
	for name, size := range map[string]int64{"sub/large": maxCopiedBytes, "testdata/huge": maxCopiedBytes + 1} {
		if err := os.Truncate(filepath.Join(dir, name), size); err != nil {
			t.Fatal(err)
		}
	}

	copied, err := copyPackage(dir, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]fs.FileMode{"testdata": fs.ModeDir, "testdata/in/small": 0,
		"testdata/huge": fs.ModeSymlink, "sub/large": fs.ModeSymlink, "../../go.mod": fs.ModeSymlink,
		"../other": fs.ModeSymlink, "../other/testdata/x": 0} {
		if info, err := os.Lstat(filepath.Join(copied, name)); err != nil || info.Mode().Type() != want {
			t.Errorf("%s is %v with the error %v, want the type %v", name, info, err, want)
		}
	}
}

// TMPDIR may be in the package's directory.
func TestCopyDoesNotCopyItself(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"go.mod": "", "tmp/x": ""})
	if _, err := copyPackage(dir, filepath.Join(dir, "tmp/copy")); err != nil {
		t.Errorf("%.200v", err)
	}
}
