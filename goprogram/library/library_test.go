package library

import (
	"path"
	"reflect"
	"strings"
	"testing"
)

func hasHost(importPath string) bool {
	host, _, _ := strings.Cut(importPath, "/")
	return strings.Contains(host, ".")
}

func TestEachRowMatchesItself(t *testing.T) {
	for _, l := range table {
		if l.Kind == 0 {
			t.Errorf("%s has no kind", l.Path)
		}

		mains := []string{path.Join(l.Path, l.main), path.Join(l.Path, "v2", l.main), path.Join(l.Path, "v12", l.main)}
		for _, pkg := range mains {
			if !reflect.DeepEqual(Of(pkg), l) || !reflect.DeepEqual(OfMain(pkg), l) {
				t.Errorf("%s does not match the row %s: is that there twice, or has it a version?", pkg, l.Path)
			}
		}

		for _, pkg := range []string{l.Path + "/inner", l.Path + "/v3/inner/most", l.Path + "/v2beta"} {
			if got := Of(pkg).Path; hasHost(l.Path) && got != l.Path || !hasHost(l.Path) && got != "" {
				t.Errorf("%s belongs to %q", pkg, got)
			}
			if got := OfMain(pkg).Path; got != "" {
				t.Errorf("%s is the main package of %s", pkg, got)
			}
		}
	}
}

func TestEachRowHasNearMisses(t *testing.T) {
	for _, l := range table {
		dir, name := path.Split(l.Path)
		misses := []string{
			dir + "cata" + name,
			l.Path + "book",
			l.Path + "-tools/inner",
			l.Path + "v2",
			l.Path[:len(l.Path)-1],
			"github.com/stranger/" + name,
			"example.com/" + l.Path,
			"app/" + l.Path,
		}
		for _, pkg := range misses {
			if Of(pkg).Path == l.Path {
				t.Errorf("%s is taken for %s", pkg, l.Path)
			}
		}
	}
}

func TestLookalikesAreUnknown(t *testing.T) {
	for _, pkg := range []string{
		"",
		"example.com/shop/catalog",
		"example.com/shop/metrics",
		"log/store",
		"math/random",
		"database/sql/driver",
		"os/exec",
		"github.com/evanphx/json-patch",
		"github.com/go-kit/kit/endpoint",
		"github.com/hashicorp/raft-boltdb/v2",
		"github.com/ichiban/prolog",
		"github.com/letsencrypt/pebble/v2", // a certificate authority
		"github.com/prometheus/common/model",
		"go.opentelemetry.io/collector/pdata",
		"gorm.io/datatypes",
		"k8s.io/metrics",
	} {
		if l := Of(pkg); l.Path != "" || l.Kind != 0 {
			t.Errorf("%q is taken for %s", pkg, l.Path)
		}
	}
}

func TestOnlyMainPackagesAreDatabases(t *testing.T) {
	for pkg, want := range map[string]bool{
		"github.com/dgraph-io/badger/v4":            true,
		"github.com/dgraph-io/badger/v4/skl":        false,
		"github.com/syndtr/goleveldb/leveldb":       true,
		"github.com/syndtr/goleveldb/leveldb/memdb": false,
		"github.com/tidwall/buntdb":                 false, // or it would not build as WebAssembly
	} {
		if got := OfMain(pkg).Is(Database, Mapper); got != want {
			t.Errorf("%s is a database: got %t", pkg, got)
		}
	}
}

func TestMetricsLibraryOf(t *testing.T) {
	const otel = "go.opentelemetry.io/otel"
	for pkg, want := range map[string]string{
		"expvar":                             "expvar",
		"github.com/uber-go/tally/v4/statsd": "github.com/uber-go/tally",
		otel + "/metric":                     otel,
		otel + "/sdk/metric/metricdata":      otel,
		otel + "/metrical":                   "",
		otel + "/trace":                      "",
		otel:                                 "",
		"go.uber.org/zap":                    "",
	} {
		if got := MetricsLibraryOf(pkg); got != want {
			t.Errorf("%s holds the metrics of %q, want %q", pkg, got, want)
		}
	}
}
