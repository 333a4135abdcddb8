package initcmd

import (
	"bytes"
	"cmp"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// writeBank writes an ordinary Go package into dir, like Language.Write. The package is named after dir. It gets a
// go.mod unless dir is inside a module.
func writeBank(dir string) ([]string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	files, err := read("package")
	if err != nil {
		return nil, err
	}
	if fsutil.FindAbove(abs, "go.mod") != "" {
		delete(files, "go.mod")
	}
	for name, text := range files {
		files[name] = bytes.ReplaceAll(text, []byte("PACKAGE"), []byte(packageName(abs)))
	}
	return write(dir, files)
}

func packageName(dir string) string {
	return cmp.Or(gotypes.PackageName(strings.ReplaceAll(filepath.Base(dir), "_", "")), "bank")
}
