package statesync

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func skipSlow(t *testing.T) {
	t.Helper()
	longtest.Require(t, "makes many or large transfers")
}
