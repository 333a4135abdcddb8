package moment

import (
	"strings"
	"testing"
	"time"
)

func TestTimesAsToolsPrintThem(t *testing.T) {
	now := time.Date(2027, 1, 6, 0, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]string{
		"Tue Jan  5 14:03:07 UTC 2027":    "14:03:07",
		"Tue Jan  5 02:03:07 PM UTC 2027": "14:03:07",
		"Tue 05 Jan 2027 02:03:07 PM UTC": "14:03:07",
		"Tue, 05 Jan 2027 14:03:07 GMT":   "14:03:07",
		"Tue, 05 Jan 2027 16:03:07 +0200": "14:03:07",
		"Tue Jan 5 09:03:07 2027 -0500":   "14:03:07",
		"Tue Jan  5 17:03:07 +03 2027":    "14:03:07",
		"20270105T140307Z":                "14:03:07",
		"Tue Jan  5 15:03:07 CET 2027":    "14:03:07, local",
		"5 Jan 2027 15:03":                "14:03:00, local",
		"Tue Jan  5 15:03:07 CST 2027":    `the zone "CST" is unknown or ambiguous`,
		"Mon Jan  5 14:03:07 UTC 2027":    "2027-01-05 is a Tuesday",
		"Tue, 32 Jan 2027 14:03:07 GMT":   "there is no such date",
	} {
		m, err := Parse(text, now)
		got := m.Time.UTC().Format(time.TimeOnly)
		if m.IsRelative {
			got += ", local"
		}

		isRight := got == want && m.Time.UTC().Day() == 5
		if err != nil {
			isRight = strings.HasPrefix(err.Error(), want)
		}
		if !isRight {
			t.Errorf("%s: got %s, %v; want %s", text, got, err, want)
		}
	}
}
