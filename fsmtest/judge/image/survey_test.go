package image

import (
	"database/sql"
	"database/sql/driver"
	"log/slog"
	"os"
	"slices"
	"testing"
)

func TestLocalPackages(t *testing.T) {
	for path, want := range map[string]bool{
		"log":                                   true,
		"log/slog":                              true,
		"expvar":                                true,
		"database/sql":                          true,
		"database/sql/driver":                   true,
		"github.com/cockroachdb/pebble/vfs":     true,
		"github.com/dgraph-io/badger/v4":        true,
		"github.com/go-logr/logr":               true,
		"github.com/golang/glog":                true,
		"github.com/hashicorp/serf/serf":        true,
		"github.com/prometheus/common/expfmt":   true,
		"github.com/uber-go/tally/v4":           true,
		"go.opencensus.io/trace":                true,
		"golang.org/x/sync/singleflight":        true,
		"google.golang.org/grpc/health":         true,
		"log/store":                             false,
		"math/rand":                             false,
		"example.com/shop/catalog":              false,
		"github.com/google/btree":               false,
		"github.com/google/uuid":                false,
		"github.com/hashicorp/go-msgpack/codec": false,
		"github.com/jmoiron/sqlx":               false, // the walk reads the sql.DB in it
		"gorm.io/gorm":                          false, // gorm.Model is data
	} {
		if got := isLocalPackage(path); got != want {
			t.Errorf("%s: got %t", path, got)
		}
	}
}

// sqlLogger is local by its name, and no database although that has "sql" in it.
type sqlLogger struct{ Lines int }

func TestSurveyKnowsDatabasesByTheirPackages(t *testing.T) {
	for _, c := range []struct {
		name           string
		machine        any
		skipped, local []string
		store          bool
	}{
		{name: "transaction", machine: &struct{ T *sql.Tx }{}, skipped: []string{"sql.Tx"}, store: true},
		{name: "connection", machine: &struct{ C driver.Conn }{}, skipped: []string{"driver.Conn"}, store: true},
		{name: "file", machine: &struct{ F *os.File }{}, skipped: []string{"os.File"}},
		{name: "logger", machine: &struct{ H slog.Handler }{}, local: []string{"slog.Handler"}},
		{name: "unknown logger", machine: &struct{ L sqlLogger }{}, local: []string{"image.sqlLogger"}},
	} {
		_, s := usersOfToken.Read(c.machine)
		if !slices.Equal(s.Skipped, c.skipped) || !slices.Equal(s.Local, c.local) || s.Store != c.store {
			t.Errorf("%s: got %+v", c.name, s)
		}
	}
}
