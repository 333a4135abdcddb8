package snapshot

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// References is an FS for a store of temporary checkpoints that share the files of a base checkpoint outside the store.
// It is needed when those files cannot be hard-linked: on another file system, with another owner, or in a read-only
// directory. Refer adds the base by symbolic links, Open follows them, and later checkpoints store only changes. Open
// these checkpoints with OpenDirIn, since OpenDir refuses symbolic links. They are valid only while the base exists.
//
// Use it only for directories private to this process. Elsewhere a symbolic link counts as corruption.
type References struct{ OS }

var _ FS = References{}

// Open opens a file, following symbolic links.
func (References) Open(path string) (File, error) { return openRegular(path, noWait) }

// Refer adds the checkpoint in the directory from to the store in the directory store, by symbolic links to its files.
// Call it before opening the store. When later checkpoints hard-link these symbolic links, they reach the same files.
//
// The caller must have opened the checkpoint before, which checks that its files are regular files.
func (r References) Refer(from, store string) error {
	if err := r.refer(from, store); err != nil {
		return fmt.Errorf("refer to checkpoint %s: %w", from, err)
	}
	return nil
}

func (r References) refer(from, store string) error {
	whole, err := filepath.Abs(from)
	if err != nil {
		return err
	}
	m, err := readManifest(r, whole)
	if err != nil {
		return err
	}
	names, err := r.List(whole)
	if err != nil {
		return err
	}
	to := join(store, layout.Checkpoint{Index: m.Index, Term: m.Term}.String())
	if err := mkdirAll(r, to); err != nil {
		return err
	}
	for _, n := range names {
		if err := os.Symlink(join(whole, n), join(to, n)); err != nil {
			return err
		}
	}
	return nil
}
