package runner

import "testing"

func TestPercentIsFullOnlyIfAllWasReached(t *testing.T) {
	var c StatementCoverage
	if c.add(9999, true); c.Percent != 100 {
		t.Errorf("%+v", c)
	}
	if c.add(1, false); c.Percent != 99.9 {
		t.Errorf("%+v", c)
	}
}
