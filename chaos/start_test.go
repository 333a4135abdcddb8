package chaos

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/testdata"
)

// fullLog is a log on a disk that has no room for a module.
type fullLog struct{ raft.LogStore }

func (l fullLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l fullLog) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		if entry.Type == raft.LogCommand {
			return errPlantedFull
		}
	}
	return l.LogStore.StoreLogs(entries)
}

// If replicas fail at the start, the run ends at once with their errors, instead of retrying the installation.
func TestStartEndsWhenReplicasFail(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	v, err := Run(t.Context(), runConfig(t, "full"))
	if err == nil {
		t.Fatalf("got %+v", v)
	}
	for _, want := range []string{"the cluster could not be started: replica n", "failed: storage failed: write log entries", errPlantedFull.Error()} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("does not say %q: %v", want, err)
		}
	}
}

// A canister that the cluster already has need not be passed again. A missing one is taken from the embedded canisters,
// or reported.
func TestNeededCanisters(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	dir := filepath.Join(t.TempDir(), "c")
	c := runConfig(t, "well")
	c.Cluster.Dir, c.Rounds = dir, 20 // bootstrap, installation and sessions can take five rounds without an update
	if v, err := Run(t.Context(), c); err != nil || v.Judgement != verdict.Agreed {
		t.Fatalf("got %+v, %v", v, err)
	}
	if !localcluster.HasCluster(dir) || localcluster.HasCluster(t.TempDir()) {
		t.Error("HasCluster is wrong")
	}
	c.Modules, c.Needed = nil, []string{"counter", "kv"}
	var used Equipment
	c.Ready = func(e Equipment) { used = e }
	if v, err := Run(t.Context(), c); err != nil || v.Judgement != verdict.Agreed {
		t.Errorf("got %+v, %v", v, err)
	}
	if used.Tracker == "" || used.OptLevel == "" {
		t.Errorf("got %+v", used)
	}
	c.Needed = []string{"nobody"}
	_, _, missing := testdata.Canister("nobody")
	if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), missing.Error()) {
		t.Errorf("got %v", err)
	}
}

// TestLookForCanister: a killed replica does not prevent the lookup on the others.
func TestLookForCanister(t *testing.T) {
	m := workload.Module{Name: "m", Hash: canister.ModuleHash{1}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(node.StatusReport{State: node.StateRunning, Canisters: []node.CanisterReport{{Name: "m", Module: m.Hash.String()}}})
	}))
	defer server.Close()
	port, err := node.Reserve() // refuses connections, and no other process gets it
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	dead, live := localcluster.Member{HTTP: port.Addr}, localcluster.Member{HTTP: server.Listener.Addr().String()}
	for _, c := range []struct {
		members []localcluster.Member
		found   bool
		fails   string
	}{
		{[]localcluster.Member{dead, live}, true, ""},
		{[]localcluster.Member{live, dead}, true, ""},
		{[]localcluster.Member{dead, dead}, false, "look for canister m"},
	} {
		r, err := newRemote(c.members)
		if err != nil {
			t.Fatal(err)
		}
		found, err := r.has(t.Context(), m)
		r.close()
		if found != c.found || (err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%v: %v, %v", c.members, found, err)
		}
	}
}
