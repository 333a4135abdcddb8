package main

import (
	"errors"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/apicompat"
)

// TestReleasedFlagsStay checks that every released flag and exit code is there. With -v it prints today's.
func TestReleasedFlagsStay(t *testing.T) {
	released, err := apicompat.Released("../..", "exactly")
	if err != nil {
		t.Fatal(err)
	}
	var usage strings.Builder
	if _, err := parse([]string{"-h"}, &usage); !errors.Is(err, flag.ErrHelp) {
		t.Fatal(err)
	}
	now := []string{
		fmt.Sprint("exactly exit usage ", exitUsage), fmt.Sprint("exactly exit differ ", exitDiffer),
		fmt.Sprint("exactly exit failed ", exitFailed), fmt.Sprint("exactly exit signal ", exitSignal),
	}
	for _, m := range regexp.MustCompile(`(?m)^  (-.*)$`).FindAllStringSubmatch(usage.String(), -1) {
		now = append(now, "exactly "+m[1])
	}
	for _, line := range now {
		t.Log(line)
	}
	if len(released) == 0 {
		t.Fatal("no flag is listed")
	}
	for _, line := range apicompat.Missing(released, now) {
		t.Errorf("released, and gone or changed: %s", line)
	}
}
