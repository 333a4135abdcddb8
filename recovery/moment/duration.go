package moment

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	unitNames = strings.NewReplacer("days", "d", "day", "d", "hours", "h", "hour", "h", "minutes", "m", "minute", "m",
		"mins", "m", "min", "m", "seconds", "s", "second", "s", "secs", "s", "sec", "s")
	spacedUnit  = regexp.MustCompile(` ?([a-z]+) ?`)
	daysPattern = regexp.MustCompile(`[0-9.]+d`)
)

// ParseDuration is like time.ParseDuration, but also takes days of 24 hours, and units in words.
func ParseDuration(text string) (time.Duration, error) {
	text = spacedUnit.ReplaceAllString(unitNames.Replace(text), "$1")
	text = daysPattern.ReplaceAllStringFunc(text, func(days string) string {
		n, err := strconv.ParseFloat(strings.TrimSuffix(days, "d"), 64)
		if err != nil {
			return days
		}
		return strconv.FormatFloat(24*n, 'f', -1, 64) + "h"
	})

	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("want a duration such as 90s, 26h or 7d")
	}
	return d, nil
}

// Duration is the value of a flag in the syntax of ParseDuration.
type Duration time.Duration

// Set implements pflag.Value.
func (d *Duration) Set(text string) error {
	parsed, err := ParseDuration(text)
	*d = Duration(parsed)
	return err
}

// String returns "0" for no duration, so that help shows no default.
func (d *Duration) String() string {
	if *d == 0 {
		return "0"
	}
	return time.Duration(*d).String()
}

// Type implements pflag.Value.
func (*Duration) Type() string { return "duration" }
