package image

import (
	"slices"
	"strings"
)

// In these lists of import paths, "..." matches all subpackages.
var (
	// localPackages have process-local types. Prometheus and OpenTelemetry have exporters and plug-ins in many modules,
	// so all their packages count, also those with data.
	localPackages = strings.Fields(`
bufio context crypto/tls html/template internal... io net net/http... os... plugin reflect
runtime... sync... syscall testing... text/template time unique
github.com/prometheus... go.opentelemetry.io...
google.golang.org/protobuf/internal... google.golang.org/protobuf/reflect... google.golang.org/protobuf/runtime...`)

	// localLibraries are for logs, metrics, traces, networks and concurrency, in any major version.
	localLibraries = strings.Fields(`
log log/slog log/syslog cosmossdk.io/log... github.com/apex/log... github.com/charmbracelet/log...
github.com/cihub/seelog... github.com/cometbft/cometbft/libs/log... github.com/containerd/log...
github.com/ethereum/go-ethereum/log... github.com/go-kit/kit/log... github.com/go-kit/log... github.com/go-logr...
github.com/golang/glog... github.com/hashicorp/go-hclog... github.com/ipfs/go-log... github.com/labstack/gommon/log...
github.com/phuslu/log... github.com/pingcap/log... github.com/rs/zerolog... github.com/sirupsen/logrus...
github.com/tendermint/tendermint/libs/log... github.com/tidwall/redlog... go.uber.org/zap... golang.org/x/exp/slog...
k8s.io/klog... expvar runtime/metrics github.com/armon/go-metrics... github.com/DataDog/datadog-go...
github.com/docker/go-metrics... github.com/ethereum/go-ethereum/metrics... github.com/go-kit/kit/metrics...
github.com/hashicorp/go-metrics... github.com/rcrowley/go-metrics... github.com/uber-go/tally...
github.com/VictoriaMetrics/metrics... k8s.io/component-base/metrics... github.com/opentracing/opentracing-go...
go.opencensus.io... golang.org/x/net/trace... github.com/hashicorp/memberlist... github.com/hashicorp/serf...
google.golang.org/grpc... golang.org/x/sync... golang.org/x/time/rate...`)

	// stores are databases, in any major version. The packages below a database's main one may be plain containers, as
	// those of nutsdb are, so most entries leave them out.
	stores = strings.Fields(`
database/sql/driver database/sql crawshaw.io/sqlite git.mills.io/prologic/bitcask github.com/akrylysov/pogreb
github.com/armon/gomdb github.com/bmatsuo/lmdb-go/lmdb github.com/boltdb/bolt github.com/btcsuite/goleveldb/leveldb
github.com/cockroachdb/pebble... github.com/coreos/bbolt github.com/dgraph-io/badger... github.com/etcd-io/bbolt
github.com/flower-corp/rosedb github.com/glebarez/go-sqlite github.com/hashicorp-forge/bbolt
github.com/jmhodges/levigo github.com/linxGnu/grocksdb github.com/mattn/go-sqlite3 github.com/ncruces/go-sqlite3
github.com/nutsdb/nutsdb github.com/outcaste-io/badger github.com/PowerDNS/lmdb-go/lmdb github.com/prologic/bitcask
github.com/rosedblabs/rosedb github.com/rqlite/go-sqlite3 github.com/syndtr/goleveldb... github.com/szferi/gomdb
github.com/tecbot/gorocksdb github.com/xujiajun/nutsdb go.etcd.io/bbolt go.mills.io/bitcask modernc.org/sqlite...
zombiezen.com/go/sqlite`)
)

// isLocalPackage reports whether the types of a package belong to one process. The types of a database do, since only
// its contents matter. A mapper such as sqlx is walked, to reach the database in it.
func isLocalPackage(path string) bool {
	return isListed(localPackages, path) || isListed(localLibraries, withoutVersion(path)) || isStore(path)
}

// isStore reports whether the package at path belongs to a database.
func isStore(path string) bool { return isListed(stores, withoutVersion(path)) }

func isListed(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		above, isTree := strings.CutSuffix(pattern, "...")
		return path == above || isTree && strings.HasPrefix(path, above+"/")
	})
}

// withoutVersion removes elements such as v2 from an import path.
func withoutVersion(importPath string) string {
	elements := strings.Split(importPath, "/")
	rest := slices.DeleteFunc(elements[1:], func(e string) bool {
		return len(e) > 1 && e[1] != '0' && strings.TrimRight(e, "0123456789") == "v"
	})
	return strings.Join(elements[:1+len(rest)], "/")
}
