package datadir

import "syscall"

// DiskSpace returns the free and total bytes of a folder's file system. Space reserved for root does not count as free.
func DiskSpace(dir string) (free, size float64, known bool) {
	var fs syscall.Statfs_t
	err := syscall.Statfs(dir, &fs)
	return float64(fs.Bavail) * float64(fs.Frsize), float64(fs.Blocks) * float64(fs.Frsize), err == nil
}
