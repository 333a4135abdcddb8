package dryrun

import "testing"

func TestAReportHasTheWholeRefusal(t *testing.T) {
	const (
		whole    = "the state cannot be kept: a; b; c"
		abridged = "trapped: the state cannot be kept: a; and 2 more"
	)
	for _, test := range []struct {
		name          string
		log           []string
		refusal, want string
	}{
		{name: "abridged", log: []string{whole + "\n", abridged}, refusal: abridged, want: "trapped: " + whole},
		{name: "not logged", log: []string{"started\n"}, refusal: abridged, want: abridged},
		{name: "another failure", log: []string{whole}, refusal: "trapped: panic: x", want: "trapped: panic: x"},
		{name: "success", log: []string{whole}},
	} {
		var printed output
		for _, line := range test.log {
			printed.log(0, line)
		}

		report := Report{Refusal: test.refusal}
		printed.addTo(&report)
		if report.Refusal != test.want {
			t.Errorf("%s: the refusal is %q, want %q", test.name, report.Refusal, test.want)
		}
	}
}
