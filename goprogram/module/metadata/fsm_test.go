package metadata

import (
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// storedFSM is the section of the module in testdata/released/fd933b51. It must not change.
const storedFSM = `{"Type":"table","Creation":"newTable(\"node1\")","Constructor":"newTable","Getters":["all"],` +
	`"Untested":["ApplyBatch got only batches of one entry"],"Package":"table",` +
	`"Accepted":[{"Check":"clock","Subject":"seen","Reason":"no reply shows it","Place":"table.go:16"}]}`

func TestStoredFSMParses(t *testing.T) {
	full := &FSM{
		Type:        "table",
		Creation:    `newTable("node1")`,
		Constructor: "newTable",
		Getters:     []string{"all"},
		Untested:    []string{"ApplyBatch got only batches of one entry"},
		Package:     "table",
		Accepted: []accept.Directive{{
			Check: "clock", Subject: "seen",
			Reason: "no reply shows it",
			Place:  "table.go:16",
		}},
	}
	bare := &FSM{Type: "table", Creation: "new(table)"}

	for _, tc := range []struct {
		name, section string
		want          *FSM
	}{
		{name: "stored", section: storedFSM, want: full},
		{name: "written now", section: full.Encode(), want: full},
		{name: "no optional field", section: `{"Type":"table","Creation":"new(table)"}`, want: bare},
		{name: "a future field", section: `{"Type":"table","Creation":"new(table)","Future":[1]}`, want: bare},
	} {
		if got := ParseFSM([]byte(tc.section)); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %+v, want %+v", tc.name, got, tc.want)
		}
	}
}
