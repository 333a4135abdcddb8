package hostlimit

import (
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Memory returns how many bytes of memory the process may use: the host's memory, or the limit of its cgroup if that
// is less. It returns 0 if neither is known.
func Memory() int64 { return lowerLimit(memlimit.FromSystem, memlimit.FromCgroup) }

func lowerLimit(host, cgroup memlimit.Provider) int64 {
	total, _ := host()
	if limit, err := cgroup(); err == nil && (total == 0 || limit < total) {
		return int64(limit)
	}
	return int64(total)
}

// SharedMemoryDir returns "/dev/shm" if it has room for the scratch files of several runs, and otherwise "", which
// os.MkdirTemp takes for the temporary directory.
func SharedMemoryDir() string {
	const dir = "/dev/shm"
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil || !hasRoom(&disk, Memory()) {
		return ""
	}
	return dir
}

// hasRoom reports whether a file system in memory can take the scratch files. Containers often have a /dev/shm of
// 64 MiB, and its files count towards the cgroup's memory, which must hold the processes too.
func hasRoom(disk *syscall.Statfs_t, memory int64) bool {
	const enough = 2 << 30
	return disk.Bavail*uint64(disk.Bsize) >= enough && memory >= 2*enough
}
