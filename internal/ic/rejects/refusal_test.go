package rejects

import "testing"

func TestIsUpgradeRefusal(t *testing.T) {
	for trap, want := range map[string]bool{
		"canister trapped: the state cannot be kept: T.f holds data":                true,
		"canister trapped: the state cannot be saved: panic: full":                  true,
		"canister trapped: panic: the state cannot be saved: full":                  false,
		"canister trapped: New: the state cannot be kept: full":                     false,
		"canister trapped: a marshaler has failed: the state cannot be saved: full": false,
		"unreachable; standard error: the state cannot be saved: full":              false,
	} {
		if got := IsUpgradeRefusal(trap); got != want {
			t.Errorf("%q: got %t", trap, got)
		}
	}
}
