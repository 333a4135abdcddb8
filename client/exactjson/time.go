package exactjson

import (
	"fmt"
	"reflect"
	"strings"
	"time"
)

var timeType = reflect.TypeOf(time.Time{})

// hasZoneOffset reports whether a string in text ends like +01:00.
func hasZoneOffset(text []byte) bool {
	for i := 3; i+3 < len(text); i++ {
		if text[i] == ':' && text[i+3] == '"' && (text[i-3] == '+' || text[i-3] == '-') {
			return true
		}
	}
	return false
}

// movedTimes returns the times in v whose zones RFC 3339 cannot express, such as a zero time in a city's zone. It looks
// only into exported fields, and follows pointers and slices only of times: other data may have cycles, or a lock.
func movedTimes(v reflect.Value) (times []time.Time) {
	switch kind := v.Kind(); {
	case kind == reflect.Struct && v.Type() == timeType && v.CanInterface():
		t := pointerTo(v).(*time.Time)
		if _, offset := t.Zone(); offset%60 != 0 {
			times = append(times, *t)
		}
	case kind == reflect.Struct && v.Type().ConvertibleTo(timeType) && v.CanInterface():
		return movedTimes(v.Convert(timeType))
	case kind == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if f := v.Type().Field(i); f.IsExported() || (f.Anonymous && f.Type.Kind() == reflect.Struct) {
				times = append(times, movedTimes(v.Field(i))...)
			}
		}
	case kind == reflect.Pointer && v.Type().Elem() == timeType:
		return movedTimes(v.Elem())
	case kind == reflect.Slice && v.Type().Elem() == timeType:
		for i := 0; i < v.Len(); i++ {
			times = append(times, movedTimes(v.Index(i))...)
		}
	}
	return times
}

// inUTC returns the JSON of a marshaler with the given times in UTC, where they are written as usual.
func inUTC(text []byte, times []time.Time) ([]byte, error) {
	const layout = `"` + time.RFC3339Nano + `"`
	var pairs []string
	for _, t := range times {
		pairs = append(pairs, t.Format(layout), "\x00"+t.UTC().Format(layout)) // JSON has no such byte, so it counts them
	}

	marked := strings.NewReplacer(pairs...).Replace(string(text))
	if strings.Count(marked, "\x00") > len(times) { // another value has the same text
		return nil, fmt.Errorf("a marshaler would move the time %v by seconds: convert it to UTC", times[0])
	}
	return []byte(strings.ReplaceAll(marked, "\x00", "")), nil
}
