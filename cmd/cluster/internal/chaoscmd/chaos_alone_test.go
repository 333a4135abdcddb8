package chaoscmd

import (
	"regexp"
	"slices"
	"testing"
)

// An unlisted flag would be silently ignored with --planted and --rejudge.
func TestEveryChaosFlagIsListed(t *testing.T) {
	lines := regexp.MustCompile(`(?m)^ +(?:-., )?--([a-z-]+)`).FindAllStringSubmatch(NewChaosCommand().Flags().FlagUsages(), -1)
	if len(lines) < 15 {
		t.Fatalf("only %d flags were found in the help", len(lines))
	}
	for _, line := range lines {
		if !slices.Contains(chaosFlags, line[1]) {
			t.Errorf("--%s is not in the list", line[1])
		}
	}
}
