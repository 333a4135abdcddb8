package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// TestDrillsOnStoredData runs drills on the data that the releases have stored. With LOCKSTEP_DRILLS=1 it runs all.
func TestDrillsOnStoredData(t *testing.T) {
	longtest.Require(t, "starts clusters of processes")
	for release, source := range map[string]string{"5eaa3a7": "data", "77f368f": "backup.lockstep"} {
		t.Run(release, func(t *testing.T) {
			testscript.Run(t, testscript.Params{Files: []string{filepath.Join(storedDir, "drills.txtar")},
				RequireExplicitExec: true,
				Condition:           func(string) (bool, error) { return os.Getenv("LOCKSTEP_DRILLS") != "", nil },
				Setup: func(env *testscript.Env) error {
					env.Setenv("SOURCE", source)
					return unpackStored(env, filepath.Join(storedDir, release, "stored.tar.gz"))
				}})
		})
	}
}
