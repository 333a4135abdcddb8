package serve

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/node"
)

// After a start, followers may still be replaying the rounds before a program's deletion.
func TestStoredProgramsAreThoseOfTheNewestRound(t *testing.T) {
	behind := node.StatusReport{Round: 4, Canisters: []node.CanisterReport{{Name: "deleted"}, {Name: "kept"}}}
	newest := node.StatusReport{Round: 9, Canisters: []node.CanisterReport{{Name: "kept"}, {Name: "new"}}}
	var known ctl.LocalCluster
	for _, status := range []node.StatusReport{behind, newest, behind} {
		replica := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(status)
		}))
		defer replica.Close()
		known.Nodes = append(known.Nodes, replica.Listener.Addr().String())
	}

	if got, want := new(upModules).stored(t.Context(), known), []string{"kept", "new"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
