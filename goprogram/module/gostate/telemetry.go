package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// Loggers, metrics and tracers differ between correct replicas, and may start again in an upgrade. This file recognizes
// their structs. Twins skip them, and an upgrade reports each changed metric as one declared change.

// telemetryOf returns the import path of the library, if the struct t is an internal of a known library that differs
// between correct replicas. Otherwise it returns "". A struct of an unknown library is compared, which may cause a
// false violation.
func (r *typeReader) telemetryOf(t *goType) string {
	l := library.Of(importPath(r.packageOf(t)))
	if _, name, _ := strings.Cut(t.name, "."); l.IsLocal(name) {
		return l.Path
	}
	return ""
}

// skipsTelemetry reports whether a comparison of twins leaves out the values of t, and notes their library in the
// result. If the program keeps data there, as in a counter that it reads back, a difference in that data is missed.
func (tv *twinViewer) skipsTelemetry(t *goType) bool {
	var library string
	switch {
	case tv.rules == nil:
	case tv.rules.NoSignals && (t.name == "sync.WaitGroup" || t.name == "sync.Once"):
		library = t.name
	case t.kind == reflect.Struct:
		library = tv.shapes.shapeOf(t).telemetry
	case t.kind == reflect.Chan && tv.rules.NoSignals:
		library = "channels"
	}
	if library != "" && !slices.Contains(tv.rules.found.Telemetry, library) {
		tv.rules.found.Telemetry = append(tv.rules.found.Telemetry, library)
	}
	return library != ""
}

// isMetric reports whether a value is a struct of a library for metrics.
func (r *declarationReader) isMetric(w *view) bool {
	if w.plainType == nil || w.plainType.kind != reflect.Struct || w.plainType.at == 0 {
		return false
	}
	isMetric := false
	_ = catchUnreadable(func() { isMetric = r.declarationsOf(w.plainType).metric }) // compareHooked reports a failure
	return isMetric
}

// isMetricType reports whether t is an internal struct of a library for metrics.
func (r *typeReader) isMetricType(t *goType) bool {
	return library.MetricsLibraryOf(importPath(r.packageOf(t))) != "" && r.telemetryOf(t) != ""
}

// compareMetrics compares two metrics across an upgrade, which may have started them again. Their fields mean
// nothing to a user, so it reports at most one change.
func (c *comparison) compareMetrics(before, after view) {
	differs := false
	outer := c.scope
	c.scope.declared = Metric
	c.scope.ignoresSharing = true
	c.scope.differs = &differs
	c.compare(before, after)

	c.scope.differs = nil
	if differs {
		c.report(&view{text: "<" + before.plainType.name + ">"}, &view{text: "<new>"})
	}
	c.scope = outer
}
