package moment

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

// nowInBerlin is shortly after midnight there, and still the previous day in UTC.
func nowInBerlin(t *testing.T) time.Time {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return time.Date(2027, 1, 3, 0, 30, 0, 0, berlin)
}

func TestParseTimes(t *testing.T) {
	relative := map[string]string{
		"14:03":                   "2027-01-03T13:03:00Z",
		"9:03:07,5":               "2027-01-03T08:03:07.5Z",
		"2:03\u202fPM":            "2027-01-03T13:03:00Z",
		"12:03am":                 "2027-01-02T23:03:00Z",
		"14:03 UTC":               "2027-01-02T14:03:00Z",
		"Yesterday 14:03":         "2027-01-02T13:03:00Z",
		" 2027-01-02  14:03\r\n":  "2027-01-02T13:03:00Z",
		"2026/07/02 14:03:07":     "2026-07-02T12:03:07Z",
		"2026-03-29 03:00":        "2026-03-29T01:00:00Z",
		"2026-10-25 01:59":        "2026-10-24T23:59:00Z",
		"10m ago":                 "2027-01-02T23:20:00Z",
		"1 day 2 hours 5 min ago": "2027-01-01T21:25:00Z",
	}
	absolute := map[string]string{
		"2027-01-02T14:03:07.123456789Z": "2027-01-02T14:03:07.123456789Z",
		"2027-01-02 14:03 +01":           "2027-01-02T13:03:00Z",
		"2027-01-02 14:03-03:30":         "2027-01-02T17:33:00Z",
		"2027-01-02 14:03:07 +0100 CET":  "2027-01-02T13:03:07Z",
		"@1798918341.25":                 "2027-01-02T19:32:21.25Z",
		Format(time.Unix(1798918341, 0)): "2027-01-02T19:32:21Z",
	}
	for isRelative, cases := range map[bool]map[string]string{true: relative, false: absolute} {
		for text, want := range cases {
			m, err := Parse(text, nowInBerlin(t))
			if got := m.Time.UTC().Format(time.RFC3339Nano); err != nil || got != want || m.IsRelative != isRelative {
				t.Errorf("%q is %s, relative %v, %v; want %s", text, got, m.IsRelative, err, want)
			}
		}
	}
}

func TestYesterdayAfterASkippedMidnight(t *testing.T) {
	havana, err := time.LoadLocation("America/Havana")
	if err != nil {
		t.Fatal(err)
	}
	m, err := Parse("yesterday 14:03", time.Date(2024, 3, 11, 0, 30, 0, 0, havana))
	if err != nil || m.Time.Day() != 10 {
		t.Errorf("got %v, %v", m, err)
	}
}

// Released flags took a round in the syntax of Go's integers.
func TestParseRounds(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "4711": 4711, "000012": 12, "0x10": 16, "1_000": 1000} {
		if m, err := Parse(text, time.Now()); err != nil || m != (Moment{Round: want}) {
			t.Errorf("%q is %v, %v", text, m, err)
		}
	}
}

func TestParseRefusesWithAnExample(t *testing.T) {
	const general = "such as 14:03"
	for text, want := range map[string]string{
		"2027-01-02":       "'2027-01-02 14:03'",
		"9:00-10:00":       "a range or a zone",
		"14:03 CST":        "+01:00",
		"14:03 UTC+1":      "+01:00",
		"2026-10-25 02:30": "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00",
		"2026-03-29 02:30": "skips or repeats",
		"@1798918341000":   "seconds since 1970",
		"@5m":              "seconds since 1970",
		"01/02/2027 14:03": general,
		"2027-02-30 14:03": general,
		"9999-01-02 14:03": general,
		"14:03 pm":         general,
		"-5m ago":          general,
		"1 0m ago":         general,
		"1 month ago":      general,
		"-1":               general,
		"":                 general,
	} {
		if m, err := Parse(text, nowInBerlin(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %v, %v; want an error with %q", text, m, err, want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"7d": 168 * time.Hour, "1.5d": 36 * time.Hour,
		"1d2h": 26 * time.Hour, "90ms": 90 * time.Millisecond, "7": 0, "d": 0, "999999999d": 0} {
		if got, err := ParseDuration(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
}

// An accepted time is printed in a form that means the same millisecond.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"14:03", "2027-01-02T14:03:07.123456+05:30", "1.5d ago", "@1798918341", "0x10"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, err := Parse(text, nowInBerlin(t))
		if err != nil || !m.IsTime() {
			return
		}
		again, err := parseTime(strings.ToLower(m.String()), time.Now())
		if again.Time.UnixMilli() != m.Time.UnixMilli() {
			t.Errorf("%q is %v, and then %v, %v", text, m, again, err)
		}
	})
}
