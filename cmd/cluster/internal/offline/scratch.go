package offline

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
)

// withScratchAt is like cli.WithScratch for a command that keeps one temporary copy of a state, and writes the given
// number of copies to destination. The temporary copy goes to the destination's disk, since TMPDIR is often small. It
// lies inside destination if that is a directory already, which may be a mount point.
func withScratchAt(c *cobra.Command, destination string, copies int, do func(dir string) error) error {
	parent, err := filepath.Abs(destination)
	if err != nil {
		return err
	}
	for !isDir(parent) && parent != filepath.Dir(parent) {
		parent = filepath.Dir(parent)
	}
	if destination == standardStream || tempHoldsMore(diskOf(os.TempDir()), diskOf(parent), copies) {
		return cli.WithScratch(c, do)
	}
	dir, err := fsutil.MakeTempDir(parent, fsutil.ScratchPrefix)
	if err != nil { // if the destination cannot be written either, do has the better message
		return cli.WithScratch(c, do)
	}
	defer cli.OnAbort(c, func() { cli.RemoveBusy(dir.Path) })()
	if err := do(dir.Path); err != nil {
		_ = dir.Remove() // the next command removes what is left
		return err
	}
	return dir.Remove()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// disk is a file system and its free bytes.
type disk struct{ device, free uint64 }

// diskOf returns the disk that holds dir, or the zero value if dir is unusable.
func diskOf(dir string) disk {
	var file syscall.Stat_t
	var system syscall.Statfs_t
	if !isDir(dir) || syscall.Stat(dir, &file) != nil || syscall.Statfs(dir, &system) != nil {
		return disk{}
	}
	return disk{device: uint64(file.Dev), free: system.Bavail * uint64(system.Bsize)}
}

// tempHoldsMore reports whether a larger state fits if the temporary copy is on the disk temp than if it shares the
// destination's disk with the other copies. The state's size is not known before a backup is unpacked.
func tempHoldsMore(temp, destination disk, copies int) bool {
	return temp.device != destination.device && temp.free > destination.free/uint64(copies+1)
}
