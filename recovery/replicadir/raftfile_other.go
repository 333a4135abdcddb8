//go:build !unix

package replicadir

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/node/logstore"
)

func (f *Folder) lock() error { return nil }

func (f *Folder) openLog(func(string) (logstore.Store, error)) error {
	return fmt.Errorf("log %s: reading a replica's log needs mmap, which this system lacks", f.Path)
}
