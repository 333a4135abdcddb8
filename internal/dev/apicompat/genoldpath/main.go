// Command genoldpath generates the module lockstep, which keeps programs written for release 5eaa3a7 building. Run it in
// the module's root.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/dev/apicompat"
)

func main() {
	if err := write("."); err != nil {
		fmt.Fprintln(os.Stderr, "forward:", err)
		os.Exit(1)
	}
}

func write(root string) error {
	released, err := apicompat.Forwarded(root)
	if err != nil {
		return err
	}
	files, err := apicompat.Forward(root, released, "./testdata")
	if err != nil {
		return err
	}
	for name, text := range files {
		path := filepath.Join(root, "forward", filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}
