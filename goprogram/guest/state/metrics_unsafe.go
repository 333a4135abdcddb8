package state

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// Metrics that can be saved are kept like other data. If one cannot, the metrics of its library start again together,
// as after the restart of a process: a registry and its counters refer to each other. Only the loader decides that, so
// it also holds for the states of earlier releases.

// Metrics describes a program's metrics. The values of its maps are the paths of their libraries.
type Metrics struct {
	// Packages has the import paths of the packages whose variables and goroutines serve only metrics.
	Packages map[string]string
	// Variables has the names of the variables that hold only metrics.
	Variables map[string]string
	// Types has the types of metrics and registries, as PATH.NAME.
	Types map[string]string
}

// libraryOfLoss returns the library to whose metrics a loss is confined, or "".
func (m *Metrics) libraryOfLoss(lost loss) string {
	for path, library := range m.Packages {
		if strings.HasPrefix(lost.name, path+".") {
			return library
		}
	}
	return m.Variables[lost.name]
}

// libraryOfType returns the library of a metric or of a pointer to one, and otherwise "".
func (m *Metrics) libraryOfType(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return m.Types[fullName(t)]
}

// RestartedMetrics returns the libraries whose metrics Load has started again.
func (b *Baseline) RestartedMetrics() []string { return b.restarted }

// restartMetrics starts a library's metrics again, and reports whether library names one.
func (l *loader) restartMetrics(library string) bool {
	if library != "" && !slices.Contains(l.start.restarted, library) {
		l.start.restarted = append(l.start.restarted, library)
	}
	return library != ""
}

// isUnusedMetric reports whether the preset n, which is unchanged since New, is a metric or a slice or map of metrics.
// The time of its creation is no reason to refuse it.
func (l *loader) isUnusedMetric(n *node, label string) bool {
	t := n.layout.typ
	if t.Kind() == reflect.Map || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	return l.config.Metrics.libraryOfType(t) != "" && !l.drops(member{label: label}) &&
		!l.drops(member{label: l.currentLabel(label)})
}

// findMetricFields sets l.metricFields, after it has restarted the libraries of the fields that were not saved.
func (l *loader) findMetricFields() {
	if len(l.config.Metrics.Types) == 0 {
		return
	}

	libraries := map[*field]string{}
	for _, s := range l.plan.shapes {
		for i := 0; i < len(s.fields) && !s.library; i++ {
			f := &s.fields[i]
			libraries[f] = l.config.Metrics.libraryOfType(f.shape.typ)
			isDiscarded := slices.ContainsFunc(l.discarded, func(saved string) bool {
				return l.currentLabel(saved) == f.label
			})
			if isDiscarded && !l.drops(member{s.pkg, f.label}) {
				l.restartMetrics(libraries[f])
			}
		}
	}

	l.metricFields = map[*field]bool{}
	for f, library := range libraries {
		if slices.Contains(l.start.restarted, library) {
			l.metricFields[f] = true
		}
	}
}

// skipMetric skips a saved metric if New has put one in its place at p, and reports whether it has. Without one, the
// field is loaded or refused like any other, since a nil metric would panic.
func (l *loader) skipMetric(f *fieldConversion, p unsafe.Pointer) bool {
	inObjectOfNew := l.origin != allocated && l.standIns == nil
	if !inObjectOfNew || !l.metricFields[f.to] || usedBytes(p, f.to.shape.size) == 0 {
		return false
	}
	if f.from.shape.name != f.to.shape.name { // the old type may have held data
		return false
	}

	start := l.at
	l.skipField(f.from)
	if wasNil := len(bytes.TrimLeft(l.data[start:l.at], "\x00")) == 0; wasNil {
		l.at = start
		return false
	}
	return true
}
