package repotest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/buildid"
)

func TestReleaseNumber_MatchesChangelog(t *testing.T) {
	watchRepository(t)
	text, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	heading := string(regexp.MustCompile(`(?m)^## .*`).Find(text))
	if got := regexp.MustCompile(`\d+\.\d+\.\d+(-dev)?`).FindString(heading); got != buildid.Release {
		t.Errorf("releasenumber.Number is %s, but the changelog begins with %q", buildid.Release, heading)
	}
}

// A user who upgrades reads only "Breaking", and would miss a change under a heading for its topic.
func TestChangelog_SortsEachRelease(t *testing.T) {
	watchRepository(t)
	text, err := os.ReadFile("CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}

	order := []string{"### Breaking", "### New", "### Fixed"}
	for _, section := range strings.Split(string(text), "\n## ")[1:] {
		release, body, _ := strings.Cut(section, "\n")
		got := regexp.MustCompile(`(?m)^#+ .*`).FindAllString(body, -1)
		want := slices.DeleteFunc(slices.Clone(order), func(h string) bool { return !slices.Contains(got, h) })
		if !slices.Equal(got, want) {
			t.Errorf("%s has the headings %q: want only %q, each at most once and in that order", release, got, order)
		}
	}
}
