package datadir

import (
	"testing"

	"github.com/lockstep-raft/lockstep/node/logstore"
)

// An older program would treat the new log file as corrupt. So an old folder's format version is raised before it gets
// one.
func TestANewLogRaisesTheFormat(t *testing.T) {
	for _, kind := range []logstore.Kind{logstore.Bolt, logstore.WAL} {
		d, err := Open(t.TempDir(), Meta{Format: oldestFormat, Cluster: "c", Node: "n"})
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		if log, err := d.OpenLog(kind); err != nil || log.Close() != nil || d.metadata().Format != Format {
			t.Errorf("%s: format %d, %v", kind, d.metadata().Format, err)
		}
	}
}
