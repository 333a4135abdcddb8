//go:build !unix

package bitrot

import (
	"io/fs"
	"math"
)

// links returns the largest number, since that of the hard links is unknown here.
func links(fs.FileInfo) uint64 { return math.MaxUint64 }
