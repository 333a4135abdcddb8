package hostlimit

import (
	"errors"
	"syscall"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestMemoryIsTheLowerLimit(t *testing.T) {
	failing := func(err error) memlimit.Provider { return func() (uint64, error) { return 0, err } }
	host := memlimit.Limit(64 << 30)
	for name, c := range map[string]struct {
		host, cgroup memlimit.Provider
		want         int64
	}{
		"small cgroup":       {host, memlimit.Limit(1 << 30), 1 << 30},
		"cgroup over host":   {host, memlimit.Limit(1 << 40), 64 << 30},
		"no limit":           {host, failing(memlimit.ErrNoLimit), 64 << 30},
		"unreadable cgroup":  {host, failing(errors.New("permission denied")), 64 << 30},
		"sysinfo is refused": {failing(memlimit.ErrNoLimit), memlimit.Limit(1 << 30), 1 << 30},
	} {
		if got := lowerLimit(c.host, c.cgroup); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}

func TestSharedMemoryOfAContainerIsNotUsed(t *testing.T) {
	for name, c := range map[string]struct {
		free   uint64
		memory int64
		want   bool
	}{
		"workstation":      {free: 8 << 30, memory: 16 << 30, want: true},
		"Docker's default": {free: 64 << 20, memory: 16 << 30},
		"small cgroup":     {free: 8 << 30, memory: 1 << 30},
	} {
		if got := hasRoom(&syscall.Statfs_t{Bavail: c.free / 4096, Bsize: 4096}, c.memory); got != c.want {
			t.Errorf("%s: hasRoom = %v, want %v", name, got, c.want)
		}
	}
}
