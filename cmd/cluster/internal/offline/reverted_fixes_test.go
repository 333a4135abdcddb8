package offline

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/overlay"
)

// revertedFixes each take out a fix for restores that the operator model does not plant. The test in pkg must then fail
// with a message that matches finding.
var revertedFixes = []struct {
	name, pkg, test, finding string
	edit                     overlay.Edit
}{
	{"advice to rebuild from an old member", ".", "TestStatus_AdvisesReplacingAnOldMember", "it advises a rebuild|Replace n3",
		overlay.Edit{File: "cmd/cluster/internal/ctl/status_restores.go",
			From: "member := s.working()", To: "member := s[:0].working()"}},
	{"no commit hint", ".", "TestStatus_ReportsLostCommits", "COMMITTED ENTRIES WERE LOST",
		overlay.Edit{File: "node/internal/datadir/commitindex.go",
			From: "if err != nil || [commitBytes]byte(", To: "if err == nil || [commitBytes]byte("}},
	{"only the first line of an error", "../..", "TestScripts/untidy", "no match for .*cluster import",
		overlay.Edit{File: "chaos/internal/child/output.go",
			From: "case inError &&", To: "case false && inError &&"}},
}

// Without LOCKSTEP_PLANTS this only checks that the edits still apply.
func TestRestoreTestsFailWithoutTheirFixes(t *testing.T) {
	for _, fix := range revertedFixes {
		t.Run(fix.name, func(t *testing.T) {
			edited := writeOverlay(t, []overlay.Edit{fix.edit})
			if os.Getenv("LOCKSTEP_PLANTS") == "" {
				return
			}
			out, err := exec.Command("go", "test", "-vet=off", "-overlay", edited, "-run", fix.test, fix.pkg).
				CombinedOutput()
			found := regexp.MustCompile(`(?s)--- FAIL.*(` + fix.finding + `)`).Find(out)
			if err == nil || found == nil {
				t.Fatalf("%s does not fail with the finding (%v):\n%.4000s", fix.test, err, out)
			}
			t.Logf("%s", found[max(0, len(found)-1000):])
		})
	}
}
