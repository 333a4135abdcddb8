package register

import (
	"database/sql"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/tidwall/buntdb"
	"go.etcd.io/bbolt"
)

// lockstepFSM takes the disk and its traits from the name of the working directory, so that one binary serves all.
func lockstepFSM(t testing.TB) raft.FSM {
	traits := strings.Fields(filepath.Base(value(os.Getwd())))
	has := func(trait string) bool { return slices.Contains(traits, trait) }
	path := filepath.Join(t.TempDir(), "data")

	var d disk
	switch traits[0] {
	case "journal":
		d = journal{open(path), has}
	case "file":
		d = wholeFile{path, has}
	case "slots":
		d = slots{open(path)}
	case "mapping":
		d = openMapping(path)
	case "bbolt":
		d = boltStore{value(bbolt.Open(path, 0o600, nil))}
	case "sqlite":
		d = sqlStore{value(sql.Open("sqlite3", path+"?_journal_mode="+traits[1]))}
	case "buntdb":
		d = buntStore{value(buntdb.Open(path)), has}
	case "export":
		d = export{open(path)}
	}
	t.Cleanup(func() { must(d.Close()) })
	return &register{state: d.load(), disk: d}
}
