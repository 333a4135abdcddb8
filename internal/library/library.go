package library

import (
	"slices"
	"strings"
)

// library is a library for logs, metrics or traces. Its structs describe one replica: they hold times of
// calls, samplers, buffers and random IDs. So twins treat them as local.
type library struct {
	// path is an import path, and stands for the packages below it too.
	path string
	// values names the structs that are plain values. A program may store them as data, so they are compared.
	values []string
	// metrics has the directories below path whose packages hold metrics. An upgrade may start those again.
	metrics []string
}

var everywhere = []string{""}

var libraries = []library{
	{path: "log/slog", values: []string{"Attr", "Record", "Value"}},
	{path: "log"},
	{path: "github.com/apex/log"},
	{path: "github.com/charmbracelet/log"},
	{path: "github.com/go-kit/kit/log"},
	{path: "github.com/go-kit/log"},
	{path: "github.com/go-logr"},
	{path: "github.com/hashicorp/go-hclog"},
	{path: "github.com/rs/zerolog"},
	{path: "github.com/sirupsen/logrus"},
	{path: "go.uber.org/zap", values: []string{"Entry", "Field"}},
	{path: "k8s.io/klog"},

	{path: "expvar", metrics: everywhere},
	{path: "github.com/armon/go-metrics", values: []string{"Label"}, metrics: everywhere},
	{path: "github.com/DataDog/datadog-go", metrics: everywhere},
	{path: "github.com/go-kit/kit/metrics", metrics: everywhere},
	{path: "github.com/hashicorp/go-metrics", values: []string{"Label"}, metrics: everywhere},
	{path: "github.com/prometheus/client_golang/prometheus", metrics: everywhere},
	{path: "github.com/rcrowley/go-metrics", metrics: everywhere},
	{path: "github.com/uber-go/tally", metrics: everywhere},
	{path: "github.com/VictoriaMetrics/metrics", metrics: everywhere},

	{path: "github.com/opentracing/opentracing-go"},
	{path: "go.opencensus.io", values: []string{"SpanContext"}, metrics: []string{"/metric", "/stats"}},
	{path: "go.opentelemetry.io/otel", values: []string{"KeyValue", "SpanContext", "Value"},
		metrics: []string{"/internal/global", "/metric", "/sdk/metric"}},
	{path: "golang.org/x/net/trace"},

	// The handles of these codecs cache the types that a replica has met.
	{path: "github.com/hashicorp/go-msgpack", values: []string{"RawExt"}},
	{path: "github.com/ugorji/go/codec", values: []string{"RawExt"}},
}

// LibraryOf returns the path of the library whose insides a type is, or "". name is as reflect prints it.
func LibraryOf(pkg, name string) string {
	_, name, _ = strings.Cut(name, ".")
	for _, l := range libraries {
		if pkg != l.path && !strings.HasPrefix(pkg, l.path+"/") {
			continue
		}
		if slices.Contains(l.values, name) {
			return ""
		}
		return l.path
	}
	return ""
}

// MetricsLibraryOf returns the path of the library whose metrics a package holds, or "".
func MetricsLibraryOf(pkg string) string {
	for _, l := range libraries {
		for _, dir := range l.metrics {
			if strings.HasPrefix(pkg+"/", l.path+dir+"/") {
				return l.path
			}
		}
	}
	return ""
}
