package gobuild

import (
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func TestOlderPath(t *testing.T) {
	dir := testfiles.Write(t, map[string]string{"fsm/a.go": "", "store/a.go": "", "old/a.go": "", "old/db/a.go": ""})
	for _, c := range []struct{ module, newer, older, path, want string }{
		{module: "m", newer: "m/fsm", older: "m/fsm", path: "m/store", want: "m/store"},
		{module: "m", newer: "m/app/fsm", older: "m/old/fsm", path: "m/app/db", want: "m/old/db"},
		{module: "m", newer: "m/app", older: "m/old", path: "m/appdb", want: "m/appdb"},
		{module: "m", newer: "m", older: "m/old", path: "m/store", want: "m/store"},
		{module: "m/v2", newer: "m/v2/state", older: "m/fsm", path: "m/v2/state", want: "m/fsm"},
		{module: "m/v2", newer: "m/v2/state", older: "m/fsm", path: "m/v2/store", want: "m/store"},
	} {
		newer := &listing{root: &gosource.Listed{ImportPath: c.newer, Module: &gosource.ListedModule{Path: c.module}}}
		older := &gosource.Listed{ImportPath: c.older, Module: &gosource.ListedModule{Path: "m", Dir: dir}}
		if got := newer.olderPath(c.path, older); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
