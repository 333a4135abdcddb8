package longtest

import (
	"os"
	"testing"
)

const variable = "LOCKSTEP_LONG"

// Setting is the entry of an environment that asks for the long tests.
const Setting = variable + "=1"

// Enabled reports whether the long tests run. A test that has a quick form takes that otherwise.
func Enabled() bool {
	value := os.Getenv(variable)
	return value != "" && value != "0" && !testing.Short()
}

// Require skips the test unless the long tests run. reason says what makes it long.
func Require(t testing.TB, reason string) {
	t.Helper()

	// Benchmarks share helpers with tests, and -bench has already asked for them.
	if _, isBenchmark := t.(*testing.B); isBenchmark && !testing.Short() {
		return
	}
	if !Enabled() {
		t.Skipf("%s: needs %s, without -short", reason, Setting)
	}
}
