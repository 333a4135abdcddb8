package snapshot

import (
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// outage is a file system that, once it is down, neither syncs the store's folder nor cleans up.
type outage struct {
	OS
	down bool
}

func (o *outage) SyncDir(path string) error {
	if o.down && !strings.Contains(path, layout.TempPrefix) {
		return syscall.EIO
	}
	return o.OS.SyncDir(path)
}

func (o *outage) Remove(path string) error {
	if o.down {
		return syscall.EIO
	}
	return o.OS.Remove(path)
}

func (o *outage) Rename(from, to string) error {
	if o.down && strings.Contains(to, layout.TempPrefix) {
		return syscall.EIO
	}
	return o.OS.Rename(from, to)
}

// A leader that has no quorum without this replica sends the same checkpoint until it is installed. So the folder that a
// failed attempt could not remove must not block its name.
func TestLeftoversBlockNoCheckpoint(t *testing.T) {
	for name, end := range map[string]func(*Sink) error{"cancelled": (*Sink).Cancel, "half published": (*Sink).Close} {
		t.Run(name, func(t *testing.T) {
			disk := new(outage)
			s := openTestStore(t, Config{FS: disk})
			k := createSink(t, s, 5)
			if err := k.WriteState(smallModel().state()); err != nil {
				t.Fatal(err)
			}
			disk.down = true
			if err := end(k); err == nil {
				t.Fatal("the outage had no effect")
			}
			disk.down = false
			write(t, s, 5, smallModel())
			for _, s := range []*Store{s, openTestStore(t, Config{Dir: s.config.Dir})} {
				if metas, err := s.List(); err != nil || len(metas) == 0 || metas[0].Index != 5 {
					t.Errorf("List is %v, %v", metas, err)
				}
			}
		})
	}
}
