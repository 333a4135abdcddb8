package sim

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

func TestDescriptorsAreScarceUntilRestored(t *testing.T) {
	before := hostlimit.OpenFiles()
	restore, err := limitDescriptors()
	if err != nil {
		t.Fatal(err)
	}
	during := hostlimit.OpenFiles()
	restore()
	if after := hostlimit.OpenFiles(); during > scarceDescriptors || after != before {
		t.Errorf("the limit on open files was %d, then %d, then %d", before, during, after)
	}
}
