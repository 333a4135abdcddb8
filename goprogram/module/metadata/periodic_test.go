package metadata

import (
	"maps"
	"testing"
	"time"
)

// storedPeriods is a section as the first modules with periodic methods hold it. It and its name must not change.
const (
	storedPeriodsName = "icp:private lockstep:go:periodic"
	storedPeriods     = "expire_leases 1.5s\nreport 24h0m0s\n"
)

func TestStoredPeriodsParse(t *testing.T) {
	if PeriodicSection != storedPeriodsName {
		t.Errorf("the section is named %q", PeriodicSection)
	}

	want := Periods{"expire_leases": 1500 * time.Millisecond, "report": 24 * time.Hour}
	for name, section := range map[string]string{
		"stored":               storedPeriods,
		"written now":          want.Encode(),
		"with a future line":   storedPeriods + "backup 24h0m0s at 03:00\n",
		"with short periods":   storedPeriods + "a 999ms\nb 0\nc -1h\n",
		"with malformed lines": "\n\xff\x00\n1s\n 1s\na\na 10\na 9999999h\n" + storedPeriods,
	} {
		if got := ParsePeriods([]byte(section)); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
