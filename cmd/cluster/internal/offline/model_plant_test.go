package offline

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// plants each revert one of the fixes for restores. finding is how the model must then fail.
var plants = []struct {
	name, finding string
	edits         []overlay.Edit
}{
	{"identity of the backup alone", "another cluster|are lost|is lost|does not recover|accepts no writes", []overlay.Edit{
		{File: "node/link/cluster_identity.go", From: "copy(i[:originAt], random[:])", To: ""},
		// Equal identities also give equal session numbers, which the model would find first.
		{File: "cmd/cluster/internal/offline/model_operator_test.go", From: "s.attic = map[string]folder{}",
			To: "s.attic, s.sessions, s.issued = map[string]folder{}, nil, map[uint64]bool{}"},
	}},
	{"deleted log looks new", "are lost|is lost|does not recover", []overlay.Edit{
		{File: "node/internal/datadir/log.go", From: "if !joining &&", To: "if false && !joining &&"},
	}},
	{"silent stale backup", "are lost", []overlay.Edit{
		{File: "cmd/cluster/internal/offline/backup_stale.go", From: "if rounds == 0", To: "if rounds >= 0"},
	}},
	{"session numbers issued again", "issued twice|the result of another", []overlay.Edit{
		{File: "fsm/bootstrap.go", From: "s.NextSession +=", To: "_ ="},
	}},
}

// writeOverlay returns a file for go build -overlay that applies the edits.
func writeOverlay(t *testing.T, edits []overlay.Edit) string {
	files, err := overlay.Apply("../../../..", edits)
	if err != nil {
		t.Fatal(err)
	}
	path, err := overlay.Write(t.TempDir(), files)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// TestOperatorModelFindsPlantedBugs builds the program with each plant. The first seed that fails must have its
// finding. Without LOCKSTEP_PLANTS it only checks that the plants still apply.
func TestOperatorModelFindsPlantedBugs(t *testing.T) {
	for _, plant := range plants {
		t.Run(plant.name, func(t *testing.T) {
			edited := writeOverlay(t, plant.edits)
			if os.Getenv("LOCKSTEP_PLANTS") == "" {
				return
			}
			command := exec.Command("go", "test", "-vet=off", "-overlay", edited, "-failfast",
				"-run", "TestOperatorModel$", ".")
			command.Env = append(os.Environ(), "LOCKSTEP_SEEDS=1-500")
			out, _ := command.CombinedOutput()
			found := regexp.MustCompile(`TestOperatorModel/\d+.*\n.*(` + plant.finding + `).*`).Find(out)
			if found == nil {
				t.Fatalf("no seed fails with the finding:\n%.4000s", out)
			}
			t.Logf("%s", found)
		})
	}
}
