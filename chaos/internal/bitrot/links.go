//go:build unix

package bitrot

import (
	"io/fs"
	"syscall"
)

// links returns the number of a file's hard links.
func links(file fs.FileInfo) uint64 { return uint64(file.Sys().(*syscall.Stat_t).Nlink) }
