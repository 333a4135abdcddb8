package longtest

import (
	"flag"
	"strconv"
	"testing"
)

func setFlag(t *testing.T, name, value string) {
	f := flag.Lookup(name).Value
	before := f.String()
	t.Cleanup(func() { _ = f.Set(before) })
	if err := f.Set(value); err != nil {
		t.Fatal(err)
	}
}

func TestLongTestsRunOnlyOnRequest(t *testing.T) {
	setFlag(t, "test.benchtime", "1x")
	for _, c := range []struct {
		value                   string
		short                   bool
		testRuns, benchmarkRuns bool
	}{
		{value: "", benchmarkRuns: true},
		{value: "0", benchmarkRuns: true},
		{value: "1", testRuns: true, benchmarkRuns: true},
		{value: "1", short: true},
		{value: "", short: true},
	} {
		t.Setenv(variable, c.value)
		setFlag(t, "test.short", strconv.FormatBool(c.short))

		var testRan, benchmarkRan bool
		t.Run("long", func(t *testing.T) {
			Require(t, "is long")
			testRan = true
		})
		testing.Benchmark(func(b *testing.B) {
			Require(b, "is long")
			benchmarkRan = true
		})

		if testRan != c.testRuns || Enabled() != c.testRuns || benchmarkRan != c.benchmarkRuns {
			t.Errorf("%+v: the test ran: %t, the benchmark: %t, enabled: %t", c, testRan, benchmarkRan, Enabled())
		}
	}
}
