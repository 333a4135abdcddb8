package filestamp

import (
	"fmt"
	"io/fs"
	"syscall"
)

// changeOf tells two versions of a file apart even if a copy has preserved their times of modification.
func changeOf(info fs.FileInfo) string {
	s := info.Sys().(*syscall.Stat_t)
	return fmt.Sprint(s.Ino, s.Ctim)
}
