package fsmtest

import (
	"testing"
	"testing/synctest"
)

// bubble runs f in a testing/synctest bubble, where time is virtual. It creates its own test, since the caller may have
// no *testing.T.
func bubble(f func()) {
	all := func(string, string) (bool, error) { return true, nil }
	testing.RunTests(all, []testing.InternalTest{{Name: "VirtualTime", F: func(t *testing.T) {
		synctest.Test(t, func(*testing.T) { f() })
	}}})
}
