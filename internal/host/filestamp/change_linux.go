package filestamp

import (
	"io/fs"
	"syscall"
	"time"
)

// changeOf tells two versions of a file apart even if a copy has preserved their times of modification.
func changeOf(info fs.FileInfo) (inode uint64, changed time.Time) {
	s := info.Sys().(*syscall.Stat_t)
	return s.Ino, time.Unix(s.Ctim.Unix())
}
