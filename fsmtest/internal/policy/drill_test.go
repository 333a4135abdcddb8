package policy

import "testing"

func TestDrillRows(t *testing.T) {
	for name, c := range map[string]struct {
		subject Subject
		holds   facts
		want    Severity
	}{
		"a call fails":               {DrillFailure, facts{}, Violation},
		"a property fails":           {DrillFailure, facts{InProperty}, Violation},
		"a call hangs":               {DrillFailure, facts{AtLimit}, Undecided},
		"an accepted property hangs": {DrillFailure, facts{AtLimit, InProperty, Accepted}, Undecided},
		"the state is unreadable":    {DrillFailure, facts{InCapture}, Undecided},
		"the creation was guessed":   {DrillFailure, facts{UnsetField}, Undecided},
		"it needs its own store":     {DrillFailure, facts{AssertsOwnStore}, Undecided},
		"that store is optional":     {DrillFailure, facts{AssertsOwnStore, WorksOtherwise}, Violation},
		"a failure is accepted":      {DrillFailure, facts{Accepted}, Undecided},
		"a property is accepted":     {DrillFailure, facts{Accepted, InProperty}, None},

		"a saved counter varies":     {DrillReplays, facts{Scalar}, Violation},
		"a row in memory varies":     {DrillReplays, facts{NoSnapshots}, Violation},
		"a counter in memory varies": {DrillReplays, facts{NoSnapshots, Scalar}, Warning},
		"unsaved goleveldb varies":   {DrillReplays, facts{NoSnapshots, InLevelDB}, Warning},
		"saved goleveldb varies":     {DrillReplays, facts{InLevelDB}, Violation},
		"a reply has a time":         {DrillReplays, facts{OnlyTimes, StatesAgree}, Warning},
		"states differ too":          {DrillReplays, facts{OnlyTimes}, Violation},
		"that counter is accepted":   {DrillReplays, facts{NoSnapshots, Scalar, Accepted}, None},

		"a field diverges":         {DrillDivergence, facts{}, Violation},
		"a row differs for a time": {DrillDivergence, facts{Transient, InElement}, Warning},
		"a header names its node":  {DrillDivergence, facts{NamesMember}, Warning},
		"a setting differs":        {DrillDivergence, facts{OnlyFromNew}, Warning},
		"an entry wrote the name":  {DrillDivergence, facts{NamesMember, OnlyFromNew, Written}, Violation},
		"a row has the name":       {DrillDivergence, facts{NamesMember, OnlyFromNew, InElement}, Violation},

		"only bytes differ":   {DrillBytes, facts{}, Warning},
		"memory was skipped":  {DrillBytes, facts{RawMemory}, Undecided},
		"the encoding varies": {DrillBytes, facts{RawMemory, EncodingVaries}, None},
	} {
		o := Observation{Subject: c.subject, Facts: Facts{}}
		for _, f := range c.holds {
			o.Facts[f] = true
		}
		if got := Classify(o); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Looking for a directive marks it as used, which the result shows.
func TestDrillUsesNoDirectiveWithoutAnAccusation(t *testing.T) {
	for _, f := range (facts{AtLimit, InCapture, UnsetField}) {
		accepts := func() bool {
			t.Errorf("a directive was looked for, although %s", f)
			return true
		}
		Classify(Observation{Subject: DrillFailure, Facts: Facts{f: true},
			Evidence: map[Fact]func() bool{Accepted: accepts}})
	}
}
