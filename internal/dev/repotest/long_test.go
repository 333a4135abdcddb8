package repotest

import (
	"os"
	"strings"
	"testing"
)

// readersOfShort are the folders and files whose tests may read the flag -short themselves.
var readersOfShort = []string{
	"examples",                       // cannot import an internal package
	"fsmtest/layouts_test.go",        // checks that a child process gets the flag
	"canister/hostile_bench_test.go", // a benchmark
	"chaos/powerloss/traced_test.go", // passes the flag on
	"internal/dev/repotest/long_test.go", "internal/dev/selectlongtests",
}

// A test that only -short skips would run in a plain go test, whose timeout the long tests exceed.
func TestLongTestsUseOneMechanism(t *testing.T) {
	for _, name := range goFiles(t) {
		if !isTest(name) || isInAny(name, readersOfShort) {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "testing.Short") {
			t.Errorf("%s uses testing.Short: call Require or Enabled of internal/dev/longtest", name)
		}
	}
}
