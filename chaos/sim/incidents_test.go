package sim

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

func TestATornIncidentIsSkipped(t *testing.T) {
	whole := history.Event{At: 1, Kind: history.Note, Node: 1, Text: "node 1 fails to write"}
	var text bytes.Buffer
	writeIncident(&text, whole)
	writeIncident(&text, whole)
	path := filepath.Join(t.TempDir(), incidentsName)
	if err := os.WriteFile(path, text.Bytes()[:text.Len()-9], 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readIncidents(path); err != nil || !slices.Equal(got, []history.Event{whole}) {
		t.Errorf("got %v, %v", got, err)
	}
}
