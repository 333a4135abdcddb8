package fsmbuild

import (
	"bytes"
	"os"
	"testing"
)

// Without the hook, reading a locked table in a shared cache never ends.
func TestModerncHookIsLinked(t *testing.T) {
	const function = "Xsqlite3_extended_result_codes"
	b, _ := buildIn(t, map[string]string{
		"go.mod": "module m\ngo 1.22\nrequire modernc.org/sqlite v1.0.0\nreplace modernc.org/sqlite => ./sqlite\n",

		"sqlite/go.mod":     "module modernc.org/sqlite\ngo 1.22\n",
		"sqlite/sqlite.go":  "package sqlite\nimport _ \"modernc.org/sqlite/lib\"",
		"sqlite/lib/lib.go": "package sqlite3\nfunc " + function + "() {}",
		"raft/raft.go":      ownRaft,
		"app/app.go": `package app
import ("io"; "m/raft"; _ "modernc.org/sqlite")
type fsm struct{}
func (*fsm) Apply(*raft.Log) any { return nil }` + snapshots("fsm"),
		"app/app_test.go": `package app
import "testing"
func lockstepFSM(testing.TB) *fsm { return &fsm{} }`,
	}, "app")

	// The linker keeps the function only if the hook refers to it.
	binary, err := os.ReadFile(b.Program.Binary)
	if err != nil || !bytes.Contains(binary, []byte("modernc.org/sqlite/lib."+function)) {
		t.Errorf("the binary lacks %s (%v)", function, err)
	}
}
