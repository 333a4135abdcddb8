package exactjson

import (
	jsonv2 "encoding/json/v2"
	"reflect"
	"strings"
	"time"
)

var timeType = reflect.TypeFor[time.Time]()

const timeLayout = time.RFC3339Nano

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
		if t := pointerTo(v).(*time.Time); hasSecondsInZone(*t) {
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

// marshalInUTC returns the JSON of a marshaler with the given times in UTC, where they are written as usual.
func marshalInUTC(pointer any, times []time.Time) ([]byte, error) {
	text, err := jsonv2.Marshal(pointer, writing)
	if err != nil {
		return nil, err
	}

	const layout = `"` + timeLayout + `"`
	var pairs []string
	for _, t := range times {
		pairs = append(pairs, t.Format(layout), "\x00"+t.UTC().Format(layout)) // JSON has no such byte, so it counts them
	}

	marked := strings.NewReplacer(pairs...).Replace(string(text))
	if strings.Count(marked, "\x00") > len(times) { // another value has the same text
		return nil, movesTime(reflect.TypeOf(pointer).Elem())
	}
	return []byte(strings.ReplaceAll(marked, "\x00", "")), nil
}

func hasSecondsInZone(t time.Time) bool {
	_, offset := t.Zone()
	return offset%60 != 0
}

func movesTime(t reflect.Type) error {
	return changed(t, "its marshaler would move a time by seconds: convert the time to UTC")
}
