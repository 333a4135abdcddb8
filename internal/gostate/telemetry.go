package gostate

import (
	"reflect"
	"slices"
)

// skipsTelemetry reports whether a comparison of twins leaves out the values of t, and notes their library.
func (s *State) skipsTelemetry(t *goType) bool {
	var library string
	switch {
	case s.twins == nil:
	case s.twins.NoSignals && (t.name == "sync.WaitGroup" || t.name == "sync.Once"):
		library = t.name
	case t.kind == reflect.Struct:
		library = s.shapeOf(t).telemetry
	case t.kind == reflect.Chan && s.twins.NoSignals:
		library = "channels"
	}
	if library != "" && !slices.Contains(s.twins.found.Telemetry, library) {
		s.twins.found.Telemetry = append(s.twins.found.Telemetry, library)
	}
	return library != ""
}
