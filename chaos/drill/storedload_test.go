package drill

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
)

func TestAStateBecomesAWorkload(t *testing.T) {
	c := archivetest.New(t, 1)
	c.Round(fsm.Message{Kind: fsm.KindStop, Canister: "kv"})
	s, err := storedstate.Open(t.Context(), "-",
		storedstate.Options{Scratch: t.TempDir(), Stdin: bytes.NewReader(c.Backup())})
	archivetest.Must(t, err)

	start, modules, err := StoredLoad(s)
	archivetest.Must(t, err)
	if start.Round != 3 || start.Root != c.Latest().Root || fmt.Sprint(start.Stopped) != "[kv]" {
		t.Errorf("got %+v", start)
	}
	if len(modules) != 1 || modules[0].Hash != s.Contents.Canisters[0].Module {
		t.Errorf("got %d modules", len(modules))
	}
}
