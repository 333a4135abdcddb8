//go:build !linux

package datadir

func DiskSpace(string) (free, size float64, known bool) { return 0, 0, false }
