//go:build !linux

package datadir

// DiskSpace is available only on Linux.
func DiskSpace(string) (free, size float64, known bool) { return 0, 0, false }
