package offline

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// edit replaces a text that a file has once.
type edit struct{ file, from, to string }

// plants each revert one of the fixes for restores. finding is how the model must then fail.
var plants = []struct {
	name, finding string
	edits         []edit
}{
	{"identity of the backup alone", "another cluster|are lost|is lost|does not recover|accepts no writes", []edit{
		{"node/link/nodeinfo.go", "copy(i[:originAt], random[:])", ""},
		// Equal identities also give equal session numbers, which the model would find first.
		{"cmd/cluster/internal/offline/model_operator_test.go", "s.attic = map[string]folder{}",
			"s.attic, s.sessions, s.issued = map[string]folder{}, nil, map[uint64]bool{}"},
	}},
	{"deleted log looks new", "are lost|is lost|does not recover", []edit{
		{"node/internal/datadir/log.go", "if !joining &&", "if false && !joining &&"},
	}},
	{"silent stale backup", "are lost", []edit{
		{"cmd/cluster/internal/offline/backup_stale.go", "err != nil || rounds == 0", "true"},
	}},
	{"session numbers issued again", "issued twice|the result of another", []edit{
		{"fsm/bootstrap.go", "s.NextSession +=", "_ ="},
	}},
}

// writeOverlay returns a file for go build -overlay that applies the edits.
func writeOverlay(t *testing.T, edits []edit) string {
	dir, replace := t.TempDir(), map[string]string{}
	write := func(name, content string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	for _, e := range edits {
		path, _ := filepath.Abs(filepath.Join("../../../..", e.file))
		text, err := os.ReadFile(path)
		if err != nil || strings.Count(string(text), e.from) != 1 {
			t.Fatalf("%s must contain %q once: %v", e.file, e.from, err)
		}
		replace[path] = write(filepath.Base(path), strings.Replace(string(text), e.from, e.to, 1))
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always encode
	return write("overlay", string(overlay))
}

// TestOperatorModelFindsPlantedBugs builds the program with each plant. The first seed that fails must have its
// finding. Without LOCKSTEP_PLANTS it only checks that the plants still apply.
func TestOperatorModelFindsPlantedBugs(t *testing.T) {
	for _, plant := range plants {
		t.Run(plant.name, func(t *testing.T) {
			overlay := writeOverlay(t, plant.edits)
			if os.Getenv("LOCKSTEP_PLANTS") == "" {
				return
			}
			command := exec.Command("go", "test", "-vet=off", "-overlay", overlay, "-failfast",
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
