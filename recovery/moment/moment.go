package moment

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Moment is a round or a time. The zero value names neither. A *Moment is the value of a flag.
type Moment struct {
	Round uint64
	Time  time.Time
	// IsRelative reports whether Time depends on this machine's clock or time zone.
	IsRelative bool
}

// IsZero reports whether m names no moment.
func (m Moment) IsZero() bool { return m.Round == 0 && m.Time.IsZero() }

// IsTime reports whether m is a time.
func (m Moment) IsTime() bool { return !m.Time.IsZero() }

func (m Moment) String() string {
	switch {
	case m.IsTime():
		return Format(m.Time)
	case m.Round > 0:
		return fmt.Sprint("round ", m.Round)
	}
	return ""
}

// Set implements pflag.Value.
func (m *Moment) Set(text string) (err error) {
	*m, err = Parse(text, time.Now())
	return err
}

// Type implements pflag.Value.
func (*Moment) Type() string { return "moment" }

// Format returns t in the local zone, as one word that Parse accepts.
func Format(t time.Time) string { return t.Local().Format("2006-01-02T15:04:05.000Z07:00") }

var errSyntax = errors.New("want a round such as 4711, or a time such as 14:03, '2027-01-02 14:03:07', " +
	"'2027-01-02 14:03 +01:00' or '10m ago'")

// Parse reads a round or a time. now supplies the date and the zone that text leaves out.
func Parse(text string, now time.Time) (Moment, error) {
	text = strings.ToLower(strings.Join(strings.Fields(text), " "))
	for _, base := range []int{10, 0} { // the rounds in an archive's file names have leading zeros, and are not octal
		if round, err := strconv.ParseUint(text, base, 64); err == nil {
			return Moment{Round: round}, nil
		}
	}

	m, err := parseTime(text, now)
	if err == nil && (m.Time.Year() < 1970 || m.Time.Year() > 2200) { // rounds have their time in nanoseconds
		return Moment{}, fmt.Errorf("the year %d is out of range: %w", m.Time.Year(), errSyntax)
	}
	return m, err
}

func parseTime(text string, now time.Time) (Moment, error) {
	if span, ok := strings.CutSuffix(text, " ago"); ok {
		d, err := ParseDuration(span)
		if err != nil || d < 0 {
			return Moment{}, errSyntax
		}
		return Moment{Time: now.Add(-d), IsRelative: true}, nil
	}

	if seconds, ok := strings.CutPrefix(text, "@"); ok {
		d, err := time.ParseDuration(seconds + "s")
		if err != nil || strings.Trim(seconds, "0123456789.") != "" {
			return Moment{}, errors.New("want seconds since 1970, such as @1798918341")
		}
		return Moment{Time: time.Unix(0, int64(d))}, nil
	}

	if _, err := time.Parse(time.DateOnly, text); err == nil {
		return Moment{}, fmt.Errorf("a date alone is ambiguous: add the time of day, as in '%s 14:03'", text)
	}
	if m, ok := parseStamp(text); ok {
		return m, nil
	}
	if m, ok, err := parsePrinted(text, now); ok {
		return m, err
	}
	return parseClock(text, now)
}

var (
	// clockPattern matches an optional day, hours and minutes, optional seconds, am or pm, and the rest.
	clockPattern = regexp.MustCompile(
		`^(?:(\d{4}[-/]\d\d[-/]\d\d|today|yesterday)[ t])?(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)? ?([ap]m\b)? ?(.*)$`)
	// offsetPattern allows the name that Go prints after an offset.
	offsetPattern = regexp.MustCompile(`^([+-])(0\d|1[0-4])(?::?([0-5]\d))?(?: [a-z]{3,5})?$`)
)

// parseClock reads a time of day, with an optional date and zone.
func parseClock(text string, now time.Time) (Moment, error) {
	parts := clockPattern.FindStringSubmatch(text)
	if parts == nil {
		return Moment{}, errSyntax
	}
	day, minutes, seconds, half, zoneName := parts[1], parts[2], parts[3], parts[4], parts[5]
	if day == "" && strings.HasPrefix(zoneName, "-") {
		return Moment{}, errors.New("that could be a range or a zone: write one time, or add the date, as in " +
			"'2027-01-02 14:03 -05:00'")
	}
	zone, err := parseZone(zoneName, now.Location())
	if err != nil {
		return Moment{}, err
	}

	m := Moment{IsRelative: true}
	switch day {
	case "", "today":
		day = now.In(zone).Format(time.DateOnly)
	case "yesterday":
		year, month, today := now.In(zone).Date() // AddDate could land in a skipped hour, and so on another day
		day = time.Date(year, month, today-1, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
	default:
		day = strings.ReplaceAll(day, "/", "-")
		m.IsRelative = zoneName == ""
	}

	layout := time.DateTime
	if half != "" {
		layout = "2006-01-02 3:04:05pm"
	}
	if seconds == "" {
		seconds = ":00"
	}
	wall, err := time.Parse(layout, day+" "+minutes+seconds+half)
	if err != nil {
		return Moment{}, fmt.Errorf("there is no such date or time of day: %w", errSyntax)
	}
	m.Time, err = instant(wall, zone)
	return m, err
}

func parseZone(name string, local *time.Location) (*time.Location, error) {
	switch name {
	case "":
		return local, checkLocalZone(local)
	case "z", "utc", "gmt":
		return time.UTC, nil
	}

	parts := offsetPattern.FindStringSubmatch(name)
	if parts == nil {
		return nil, fmt.Errorf("the zone %q is unknown or ambiguous: write UTC or an offset, as in "+
			"'2027-01-02 14:03 +01:00'", strings.ToUpper(name))
	}
	offset, err := time.ParseDuration(parts[1] + parts[2] + "h0" + parts[3] + "m")
	return time.FixedZone("", int(offset.Seconds())), err
}

// utcNames are the values of TZ that mean UTC, even on a machine without a database of zones.
var utcNames = []string{"", "UTC", "UTC0", "Etc/UTC", "GMT", "GMT0", "Etc/GMT"}

// checkLocalZone returns an error if package time has silently put UTC in place of the zone in TZ. It does so for a
// POSIX rule such as CET-1, and for any name in a container without tzdata.
func checkLocalZone(local *time.Location) error {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if local != time.Local || local.String() != "UTC" || slices.Contains(utcNames, name) {
		return nil
	}
	return fmt.Errorf("the local zone TZ=%q cannot be loaded: add UTC or an offset, as in "+
		"'2027-01-02 14:03 +01:00'", name)
}

// instant returns the time at which clocks in zone show wall. Where daylight saving time begins or ends, there is none
// or there are two, and time.Date would pick one.
func instant(wall time.Time, zone *time.Location) (time.Time, error) {
	var readings [2]time.Time
	var isValid [2]bool
	for i, days := range []int{-1, 1} {
		_, offset := wall.AddDate(0, 0, days).In(zone).Zone()
		readings[i] = wall.Add(-time.Duration(offset) * time.Second).In(time.FixedZone("", offset))
		_, actual := readings[i].In(zone).Zone()
		isValid[i] = actual == offset
	}

	switch {
	case isValid[0] == isValid[1] && !readings[0].Equal(readings[1]):
		return time.Time{}, fmt.Errorf("a change of the local clocks skips or repeats that time: write %s or %s",
			readings[0].Format(time.RFC3339), readings[1].Format(time.RFC3339))
	case isValid[0]:
		return readings[0], nil
	}
	return readings[1], nil
}
