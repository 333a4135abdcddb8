package telemetry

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
}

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

	{path: "expvar"},
	{path: "github.com/armon/go-metrics", values: []string{"Label"}},
	{path: "github.com/DataDog/datadog-go"},
	{path: "github.com/go-kit/kit/metrics"},
	{path: "github.com/hashicorp/go-metrics", values: []string{"Label"}},
	{path: "github.com/prometheus/client_golang/prometheus"},
	{path: "github.com/rcrowley/go-metrics"},
	{path: "github.com/uber-go/tally"},
	{path: "github.com/VictoriaMetrics/metrics"},

	{path: "github.com/opentracing/opentracing-go"},
	{path: "go.opencensus.io", values: []string{"SpanContext"}},
	{path: "go.opentelemetry.io/otel", values: []string{"KeyValue", "SpanContext", "Value"}},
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
