package moment

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	weekdayPart = `(?:(mon|tue|wed|thu|fri|sat|sun),? )?`
	clockPart   = `(?P<clock>\d\d?:\d\d(?::\d\d(?:\.\d+)?)?(?: [ap]m)?)`
	zonePart    = `(?: (?P<zone>[a-z]+|[+-][\d:]+))?`
	monthPart   = `(?P<month>[a-z]{3})`
	dayPart     = `(?P<day>\d\d?)`
	yearPart    = `(?P<year>\d{4})`
)

// printedPatterns match times as other programs print them.
var printedPatterns = []*regexp.Regexp{
	// date: Tue Jan 5 14:03:07 UTC 2027
	regexp.MustCompile(`^` + weekdayPart + monthPart + ` ` + dayPart + ` ` + clockPart + zonePart + ` ` + yearPart + `$`),
	// git: Tue Jan 5 14:03:07 2027 +0100
	regexp.MustCompile(`^` + weekdayPart + monthPart + ` ` + dayPart + ` ` + clockPart + ` ` + yearPart + zonePart + `$`),
	// HTTP, mail, and date in some locales: Tue, 05 Jan 2027 14:03:07 GMT
	regexp.MustCompile(`^` + weekdayPart + dayPart + ` ` + monthPart + ` ` + yearPart + ` ` + clockPart + zonePart + `$`),
}

// Stamp is the layout of the time in the name of a history's folder, which is in UTC.
const Stamp = "20060102T150405Z"

func parseStamp(text string) (_ Moment, ok bool) {
	t, err := time.Parse(Stamp, strings.ToUpper(text))
	return Moment{Time: t}, err == nil
}

// parsePrinted reads a time whose month is a word. ok is false if text has another form.
func parsePrinted(text string, now time.Time) (_ Moment, ok bool, _ error) {
	for _, pattern := range printedPatterns {
		parts := pattern.FindStringSubmatch(text)
		if parts == nil {
			continue
		}
		part := func(name string) string { return parts[pattern.SubexpIndex(name)] }

		day, err := time.Parse("2006 Jan 2", part("year")+" "+part("month")+" "+part("day"))
		if err != nil {
			return Moment{}, true, fmt.Errorf("there is no such date: %w", errSyntax)
		}
		if weekday := parts[1]; weekday != "" && !strings.EqualFold(weekday, day.Format("Mon")) {
			return Moment{}, true, fmt.Errorf("%s is a %v", day.Format(time.DateOnly), day.Weekday())
		}

		zone, isLocal := localOffset(part("zone"), day, now.Location())
		m, err := parseClock(strings.TrimSpace(day.Format(time.DateOnly)+" "+part("clock")+" "+zone), now)
		m.IsRelative = m.IsRelative || isLocal
		return m, true, err
	}
	return Moment{}, false, nil
}

// localOffset replaces the name that the local zone has around a day, which date prints, by its offset. It returns any
// other name unchanged.
func localOffset(name string, day time.Time, local *time.Location) (_ string, isLocal bool) {
	for _, days := range []int{-1, 2} {
		at := day.AddDate(0, 0, days).In(local)
		if own, offset := at.Zone(); strings.EqualFold(own, name) && !(offset == 0 && slices.Contains(utcNames, own)) {
			return at.Format("-07:00"), true
		}
	}
	return name, false
}
