package library

// The paths of the libraries that other packages single out.
const (
	Decimal        = "github.com/shopspring/decimal"
	Gorm           = "gorm.io/gorm"
	HashicorpRaft  = "github.com/hashicorp/raft"
	ImmutableRadix = "github.com/hashicorp/go-immutable-radix"
	MemDB          = "github.com/hashicorp/go-memdb"
)

// The values of Library.Store.
const (
	Badger  = "Badger"
	Bolt    = "bbolt"
	BuntDB  = "BuntDB"
	GoMemDB = "go-memdb"
	LevelDB = "goleveldb"
	Pebble  = "pebble"
	SQLite  = "SQLite"
)

// transactionTypes names the types of each store that hold writes until a commit.
var transactionTypes = map[string]string{
	Badger:  "Txn WriteBatch",
	Bolt:    "Tx",
	BuntDB:  "Tx",
	GoMemDB: "Txn",
	LevelDB: "Batch Transaction",
	Pebble:  "Batch",
}

// table has the libraries by kind, the standard ones first. A fork or a former path has a row of its own.
var table = []Library{
	{Path: "log", Kind: Logger, Quiet: map[string]string{"*Logger": `PKG.New(IO.Discard, "", 0)`}},
	{Path: "log/slog", Kind: Logger, values: "Attr Record Value",
		Quiet: map[string]string{"*Logger": "PKG.New(PKG.DiscardHandler)"}},
	{Path: "log/syslog", Kind: Logger},
	{Path: "cosmossdk.io/log", Kind: Logger},
	{Path: "github.com/apex/log", Kind: Logger},
	{Path: "github.com/charmbracelet/log", Kind: Logger},
	{Path: "github.com/cihub/seelog", Kind: Logger},
	{Path: "github.com/cometbft/cometbft/libs/log", Kind: Logger},
	{Path: "github.com/containerd/log", Kind: Logger},
	{Path: "github.com/ethereum/go-ethereum/log", Kind: Logger},
	{Path: "github.com/go-kit/kit/log", Kind: Logger, Quiet: map[string]string{"Logger": "PKG.NewNopLogger()"}},
	{Path: "github.com/go-kit/log", Kind: Logger, Quiet: map[string]string{"Logger": "PKG.NewNopLogger()"}},
	{Path: "github.com/go-logr", Kind: Logger, main: "logr", Quiet: map[string]string{"Logger": "PKG.Discard()"}},
	{Path: "github.com/golang/glog", Kind: Logger},
	{Path: "github.com/hashicorp/go-hclog", Kind: Logger, resettable: everything,
		Quiet: map[string]string{"Logger": "PKG.NewNullLogger()"}},
	{Path: "github.com/ipfs/go-log", Kind: Logger},
	{Path: "github.com/labstack/gommon/log", Kind: Logger},
	{Path: "github.com/phuslu/log", Kind: Logger},
	{Path: "github.com/pingcap/log", Kind: Logger},
	{Path: "github.com/rs/zerolog", Kind: Logger, resettable: everything,
		Quiet: map[string]string{"Logger": "PKG.Nop()", "*Logger": "&[]PKG.Logger{PKG.Nop()}[0]"}},
	{Path: "github.com/sirupsen/logrus", Kind: Logger, resettable: everything,
		Quiet: map[string]string{"*Entry": "PKG.NewEntry(PKG.New())", "*Logger": "PKG.New()",
			"FieldLogger": "PKG.New()"}},
	{Path: "github.com/tendermint/tendermint/libs/log", Kind: Logger},
	{Path: "github.com/tidwall/redlog", Kind: Logger},
	{Path: "go.uber.org/zap", Kind: Logger, values: "Entry Field", resettable: everything,
		Quiet: map[string]string{"*Logger": "PKG.NewNop()", "*SugaredLogger": "PKG.NewNop().Sugar()"}},
	{Path: "golang.org/x/exp/slog", Kind: Logger, values: "Attr Record Value"},
	{Path: "k8s.io/klog", Kind: Logger},

	{Path: "expvar", Kind: Metrics},
	{Path: "runtime/metrics", Kind: Metrics},
	{Path: "github.com/armon/go-metrics", Kind: Metrics, values: "Label"},
	{Path: "github.com/DataDog/datadog-go", Kind: Metrics},
	{Path: "github.com/docker/go-metrics", Kind: Metrics},
	{Path: "github.com/ethereum/go-ethereum/metrics", Kind: Metrics},
	{Path: "github.com/go-kit/kit/metrics", Kind: Metrics},
	{Path: "github.com/hashicorp/go-metrics", Kind: Metrics, values: "Label"},
	{Path: "github.com/prometheus/client_golang/prometheus", Kind: Metrics},
	{Path: "github.com/rcrowley/go-metrics", Kind: Metrics},
	{Path: "github.com/uber-go/tally", Kind: Metrics},
	{Path: "github.com/VictoriaMetrics/metrics", Kind: Metrics},
	{Path: "k8s.io/component-base/metrics", Kind: Metrics},

	{Path: "github.com/opentracing/opentracing-go", Kind: Tracer},
	{Path: "go.opencensus.io", Kind: Tracer, values: "SpanContext", metrics: "metric stats"},
	{Path: "go.opentelemetry.io/otel", Kind: Tracer, values: "KeyValue SpanContext Value",
		metrics: "internal/global metric sdk/metric"},
	{Path: "golang.org/x/net/trace", Kind: Tracer},

	{Path: "github.com/hashicorp/memberlist", Kind: Network},
	{Path: "github.com/hashicorp/serf", Kind: Network},
	{Path: "google.golang.org/grpc", Kind: Network},

	{Path: "golang.org/x/sync", Kind: Concurrency},
	{Path: "golang.org/x/time/rate", Kind: Concurrency},

	{Path: "database/sql", Kind: Database},
	{Path: "crawshaw.io/sqlite", Kind: Database},
	{Path: "git.mills.io/prologic/bitcask", Kind: Database},
	{Path: "github.com/akrylysov/pogreb", Kind: Database},
	{Path: "github.com/armon/gomdb", Kind: Database},
	{Path: "github.com/bmatsuo/lmdb-go", Kind: Database, main: "lmdb"},
	{Path: "github.com/boltdb/bolt", Kind: Database, Store: Bolt},
	{Path: "github.com/btcsuite/goleveldb", Kind: Database, Store: LevelDB, main: "leveldb"},
	{Path: "github.com/cockroachdb/pebble", Kind: Database, OnlyStorage: true, Store: Pebble},
	{Path: "github.com/coreos/bbolt", Kind: Database, Store: Bolt},
	{Path: "github.com/dgraph-io/badger", Kind: Database, OnlyStorage: true, Store: Badger},
	{Path: "github.com/etcd-io/bbolt", Kind: Database, Store: Bolt},
	{Path: "github.com/flower-corp/rosedb", Kind: Database},
	{Path: "github.com/glebarez/go-sqlite", Kind: Database, Store: SQLite},
	{Path: "github.com/hashicorp-forge/bbolt", Kind: Database, Store: Bolt},
	{Path: "github.com/jmhodges/levigo", Kind: Database},
	{Path: "github.com/linxGnu/grocksdb", Kind: Database},
	{Path: "github.com/mattn/go-sqlite3", Kind: Database, Store: SQLite},
	{Path: "github.com/ncruces/go-sqlite3", Kind: Database, Store: SQLite},
	{Path: "github.com/nutsdb/nutsdb", Kind: Database},
	{Path: "github.com/outcaste-io/badger", Kind: Database, Store: Badger},
	{Path: "github.com/PowerDNS/lmdb-go", Kind: Database, main: "lmdb"},
	{Path: "github.com/prologic/bitcask", Kind: Database},
	{Path: "github.com/rosedblabs/rosedb", Kind: Database},
	{Path: "github.com/rqlite/go-sqlite3", Kind: Database, Store: SQLite},
	{Path: "github.com/syndtr/goleveldb", Kind: Database, OnlyStorage: true, Store: LevelDB, main: "leveldb"},
	{Path: "github.com/szferi/gomdb", Kind: Database},
	{Path: "github.com/tecbot/gorocksdb", Kind: Database},
	{Path: "github.com/xujiajun/nutsdb", Kind: Database},
	{Path: "go.etcd.io/bbolt", Kind: Database, Store: Bolt},
	{Path: "go.mills.io/bitcask", Kind: Database},
	{Path: "modernc.org/sqlite", Kind: Database, OnlyStorage: true, Store: SQLite},
	{Path: "zombiezen.com/go/sqlite", Kind: Database},

	{Path: "github.com/asdine/storm", Kind: Mapper},
	{Path: "github.com/jmoiron/sqlx", Kind: Mapper},
	{Path: "github.com/timshannon/badgerhold", Kind: Mapper},
	{Path: "github.com/timshannon/bolthold", Kind: Mapper},
	{Path: "gorm.io/gen", Kind: Mapper},
	{Path: Gorm, Kind: Mapper},

	{Path: "github.com/armon/go-radix", Kind: Container},
	{Path: "github.com/emirpasic/gods", Kind: Container},
	{Path: "github.com/google/btree", Kind: Container},
	{Path: ImmutableRadix, Kind: Container},
	{Path: MemDB, Kind: Container, Store: GoMemDB},
	{Path: "github.com/jellydator/ttlcache", Kind: Container},
	{Path: "github.com/tidwall/btree", Kind: Container},

	{Path: "hash/maphash", Kind: Random, random: "MakeSeed"},
	{Path: "math/rand", Kind: Random, random: randFunctions},
	{Path: "golang.org/x/exp/rand", Kind: Random, random: randFunctions},
	{Path: "pgregory.net/rand", Kind: Random, random: randFunctions + " New"}, // its seed is optional

	{Path: "uuid", Kind: Identifier, random: "New NewV4 NewV7"},
	{Path: "github.com/gofrs/uuid", Kind: Identifier, resettable: everything,
		random: `NewV1 NewV2 NewV4 NewV6 NewV7 NewV1AtTime NewV6AtTime NewV7AtTime
			Gen.NewV1 Gen.NewV4 Gen.NewV6 Gen.NewV7 Gen.NewV1AtTime Gen.NewV6AtTime Gen.NewV7AtTime
			Generator.NewV1 Generator.NewV4 Generator.NewV6 Generator.NewV7`},
	{Path: "github.com/google/uuid", Kind: Identifier,
		random: `New NewString NewRandom NewUUID NewV6 NewV6WithTime NewV7 NewV7FromReader
			NewDCEGroup NewDCEPerson NewDCESecurity`,
		resettable: "clockSeq ifname lasttime lastV7time nodeID pool poolPos"},
	{Path: "github.com/hashicorp/go-uuid", Kind: Identifier, random: "GenerateRandomBytes GenerateUUID"},
	{Path: "github.com/jaevor/go-nanoid", Kind: Identifier,
		random: "ASCII Canonic Custom CustomASCII CustomUnicode MustCustomASCII Standard"},
	{Path: "github.com/matoous/go-nanoid", Kind: Identifier, random: "Generate ID Must MustGenerate MustID Nanoid New"},
	{Path: "github.com/oklog/ulid", Kind: Identifier, random: "DefaultEntropy Make MustNewDefault", clock: "Now"},
	{Path: "github.com/pborman/uuid", Kind: Identifier,
		random: "New NewRandom NewUUID NewDCEGroup NewDCEPerson NewDCESecurity"},
	{Path: "github.com/rs/xid", Kind: Identifier, random: "New NewWithTime"},
	{Path: "github.com/satori/go.uuid", Kind: Identifier, random: "NewV1 NewV2 NewV4"},
	{Path: "github.com/segmentio/ksuid", Kind: Identifier, random: "New NewRandom NewRandomWithTime"},
	{Path: "k8s.io/apimachinery/pkg/util/rand", Kind: Identifier, random: "Int Int63nRange Intn IntnRange Perm String"},
	{Path: "k8s.io/apimachinery/pkg/util/uuid", Kind: Identifier, random: "NewUUID"},

	{Path: "crypto/dsa", Kind: Other, random: "GenerateKey GenerateParameters"},
	{Path: "crypto/ecdh", Kind: Other, random: "Curve.GenerateKey"},
	{Path: "crypto/ecdsa", Kind: Other, random: "GenerateKey"},
	{Path: "crypto/ed25519", Kind: Other, random: "GenerateKey"},
	{Path: "crypto/elliptic", Kind: Other, random: "GenerateKey"},
	{Path: "crypto/hpke", Kind: Other, random: "KEM.GenerateKey"},
	{Path: "crypto/mldsa", Kind: Other, random: "GenerateKey"},
	{Path: "crypto/mlkem", Kind: Other,
		random: "GenerateKey768 GenerateKey1024 EncapsulationKey768.Encapsulate EncapsulationKey1024.Encapsulate"},
	{Path: "crypto/rand", Kind: Other, random: "Int Prime Read Text"},
	{Path: "crypto/rsa", Kind: Other, random: "GenerateKey GenerateMultiPrimeKey"},
	{Path: "github.com/cloudflare/circl/sign/ed25519", Kind: Other, random: "GenerateKey"},
	{Path: "github.com/cloudflare/circl/sign/ed448", Kind: Other, random: "GenerateKey"},
	{Path: "github.com/decred/dcrd/dcrec/secp256k1", Kind: Other,
		random: "GeneratePrivateKey GeneratePrivateKeyFromRand"},
	{Path: "github.com/ethereum/go-ethereum/crypto", Kind: Other, random: "GenerateKey"},
	{Path: "github.com/gorilla/securecookie", Kind: Other, random: "GenerateRandomKey"},
	{Path: "github.com/libp2p/go-libp2p/core/crypto", Kind: Other,
		random: `GenerateKeyPair GenerateKeyPairWithReader GenerateECDSAKeyPair GenerateECDSAKeyPairWithCurve
			GenerateEd25519Key GenerateRSAKeyPair GenerateSecp256k1Key`},
	{Path: "golang.org/x/crypto/ed25519", Kind: Other, random: "GenerateKey"},
	{Path: "golang.org/x/crypto/nacl/box", Kind: Other, random: "GenerateKey"},
	{Path: "golang.org/x/crypto/nacl/sign", Kind: Other, random: "GenerateKey"},
	{Path: "golang.zx2c4.com/wireguard/wgctrl/wgtypes", Kind: Other, random: "GenerateKey GeneratePrivateKey"},

	{Path: "encoding/gob", Kind: Codec},
	{Path: "encoding/json", Kind: Codec},
	{Path: "encoding/json/jsontext", Kind: Codec},
	{Path: "github.com/bytedance/sonic", Kind: Codec},
	{Path: "github.com/cometbft/cometbft/libs/json", Kind: Codec},
	{Path: "github.com/go-json-experiment/json", Kind: Codec},
	{Path: "github.com/goccy/go-json", Kind: Codec},
	{Path: "github.com/gogo/protobuf", Kind: Codec, resettable: everything},
	{Path: "github.com/golang/protobuf", Kind: Codec, resettable: everything},
	{Path: "github.com/hashicorp/consul-net-rpc/go-msgpack", Kind: Codec},
	{Path: "github.com/hashicorp/go-msgpack", Kind: Codec, cachesTypes: true, values: "RawExt"},
	{Path: "github.com/json-iterator/go", Kind: Codec},
	{Path: "github.com/planetscale/vtprotobuf", Kind: Codec},
	{Path: "github.com/segmentio/encoding/json", Kind: Codec},
	{Path: "github.com/shamaton/msgpack", Kind: Codec},
	{Path: "github.com/ugorji/go/codec", Kind: Codec, cachesTypes: true, values: "RawExt"},
	{Path: "github.com/vmihailenco/msgpack", Kind: Codec},
	{Path: "go.mongodb.org/mongo-driver/bson", Kind: Codec, random: "NewObjectID NewObjectIDFromTimestamp"},
	{Path: "go.mongodb.org/mongo-driver/bson/primitive", Kind: Codec, random: "NewObjectID NewObjectIDFromTimestamp",
		resettable: "objectIDCounter processUnique"},
	{Path: "google.golang.org/genproto", Kind: Codec, resettable: everything},
	{Path: "google.golang.org/protobuf", Kind: Codec, resettable: everything},
	{Path: "gopkg.in/mgo.v2/bson", Kind: Codec, random: "NewObjectId"},
	{Path: "gopkg.in/vmihailenco/msgpack.v2", Kind: Codec},
	{Path: "k8s.io/apimachinery/pkg/util/json", Kind: Codec},
	{Path: "sigs.k8s.io/json", Kind: Codec},

	{Path: "cosmossdk.io/errors", Kind: Errors},
	{Path: "emperror.dev/errors", Kind: Errors},
	{Path: "github.com/cockroachdb/errors", Kind: Errors},
	{Path: "github.com/go-errors/errors", Kind: Errors},
	{Path: "github.com/juju/errors", Kind: Errors},
	{Path: "github.com/pingcap/errors", Kind: Errors},
	{Path: "github.com/pkg/errors", Kind: Errors},
	{Path: "golang.org/x/xerrors", Kind: Errors},

	{Path: "github.com/coreos/etcd/raft", Kind: Raft},
	{Path: "github.com/goraft/raft", Kind: Raft},
	{Path: HashicorpRaft, Kind: Raft},
	{Path: "github.com/lni/dragonboat", Kind: Raft},
	{Path: "github.com/shaj13/raft", Kind: Raft},
	{Path: "github.com/tiglabs/raft", Kind: Raft},
	{Path: "go.etcd.io/etcd/raft", Kind: Raft},
	{Path: "go.etcd.io/raft", Kind: Raft},

	{Path: "io/ioutil", Kind: Other, files: "ReadDir ReadFile TempFile WriteFile"},
	{Path: "os", Kind: Other, files: `Create CreateTemp Mkdir MkdirAll MkdirTemp Open OpenFile OpenInRoot OpenRoot
		ReadDir ReadFile Rename WriteFile File.ReadAt File.Seek File.Sync File.Truncate File.WriteAt`},
	{Path: "time", Kind: Other, clock: "Now Since Until"},
	{Path: "github.com/dgraph-io/ristretto/z", Kind: Other, resettable: "allocRef"},
	{Path: "github.com/dustin/go-humanize", Kind: Other, resettable: "riParseRegex"},
	{Path: "github.com/tidwall/buntdb", Kind: Other, Store: BuntDB}, // no Database: in memory, it runs in a replica
	{Path: Decimal, Kind: Other, resettable: "factorials"},
	{Path: "golang.org/x/sys", Kind: Other, resettable: everything},
}

// randFunctions use the shared generator of math/rand, of its version 2, or of a library that copies them.
const randFunctions = `ExpFloat64 Float32 Float64 Int Int31 Int31n Int32 Int32N Int63 Int63n Int64 Int64N IntN Intn N
	NormFloat64 Perm Read Shuffle Uint Uint32 Uint32N Uint32n Uint64 Uint64N Uint64n UintN`
