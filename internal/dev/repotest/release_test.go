package repotest

import (
	"os"
	"regexp"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/releasenumber"
)

func TestReleaseNumber_MatchesChangelog(t *testing.T) {
	watchRepository(t)
	text, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	heading := string(regexp.MustCompile(`(?m)^## .*`).Find(text))
	if got := regexp.MustCompile(`\d+\.\d+\.\d+(-dev)?`).FindString(heading); got != releasenumber.Number {
		t.Errorf("releasenumber.Number is %s, but the changelog begins with %q", releasenumber.Number, heading)
	}
}
