//go:build !linux

package filestamp

import (
	"io/fs"
	"time"
)

func changeOf(info fs.FileInfo) (inode uint64, changed time.Time) { return 0, info.ModTime() }
