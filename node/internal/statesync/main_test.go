package statesync

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func skipSlow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("makes many or large transfers")
	}
}
