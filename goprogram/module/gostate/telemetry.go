package gostate

import (
	"reflect"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// telemetryOf returns the path of the library whose insides the struct t is, or "". Such a struct differs between
// correct replicas. That of an unknown library is compared, which errs towards a violation.
func (r *typeReader) telemetryOf(t *goType) string {
	l := library.Of(importPath(r.packageOf(t)))
	if _, name, _ := strings.Cut(t.name, "."); l.IsLocal(name) {
		return l.Path
	}
	return ""
}

// skipsTelemetry reports whether a comparison of twins leaves out the values of t, and notes their library.
// That errs towards equality if the program keeps data there, as in a counter that it reads back.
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
	if w.plain == nil || w.plain.kind != reflect.Struct || w.plain.at == 0 {
		return false
	}
	isMetric := false
	_ = catchUnreadable(func() { isMetric = r.declarationsOf(w.plain).metric }) // compareHooked reports a failure
	return isMetric
}

func (r *typeReader) isMetricType(t *goType) bool {
	return library.MetricsLibraryOf(importPath(r.packageOf(t))) != "" && r.telemetryOf(t) != ""
}

// compareMetrics compares two metrics across an upgrade, which may have started them again. Their fields mean
// nothing to a user, so it reports at most one change.
func (c *comparison) compareMetrics(before, after view) {
	differs := false
	outer := c.scope
	c.scope.declared = Metric
	c.scope.unpaired = true
	c.scope.differs = &differs
	c.compare(before, after)

	c.scope.differs = nil
	if differs {
		c.report(&view{text: "<" + before.plain.name + ">"}, &view{text: "<new>"})
	}
	c.scope = outer
}
