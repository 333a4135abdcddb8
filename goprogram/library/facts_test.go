package library

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// facts has each fact about names, with the list of a row that states it.
var facts = map[string]struct {
	holds func(pkg, name string) bool
	names func(Library) string
}{
	"ReadsRandomness": {ReadsRandomness, func(l Library) string { return l.random }},
	"ReadsClock":      {ReadsClock, func(l Library) string { return l.clock }},
	"UsesFiles":       {UsesFiles, func(l Library) string { return l.files }},
	"MayReset":        {MayReset, func(l Library) string { return strings.TrimPrefix(l.resettable, everything) }},
}

func TestEachNameHasNearMisses(t *testing.T) {
	for title, fact := range facts {
		for _, l := range table {
			pkg := path.Join(l.Path, l.main)
			for name := range strings.FieldsSeq(fact.names(l)) {
				if !fact.holds(pkg, name) || !fact.holds(path.Join(l.Path, "v2", l.main), name) {
					t.Errorf("%s(%s, %s) is false", title, pkg, name)
				}

				for _, miss := range [][2]string{
					{pkg, name + "Like"},
					{pkg, "Pre" + name},
					{pkg, "Other." + name},
					{pkg, ""},
					{pkg + "/inner", name},
					{"github.com/stranger/" + path.Base(pkg), name},
				} {
					if fact.holds(miss[0], miss[1]) {
						t.Errorf("%s(%s, %s) is true", title, miss[0], miss[1])
					}
				}
			}
		}
	}
}

func TestFactsBesideTheirLookalikes(t *testing.T) {
	isLocal := func(pkg, name string) bool { return Of(pkg).IsLocal(name) }
	for _, tc := range []struct {
		holds        func(pkg, name string) bool
		pkg, yes, no string
	}{
		{ReadsRandomness, "math/rand", "Intn NormFloat64", "New NewSource Seed Rand.Intn"},
		{ReadsRandomness, "math/rand/v2", "N IntN", "NewPCG NewChaCha8 Rand.IntN"},
		{ReadsRandomness, "hash/maphash", "MakeSeed", "String Bytes"},
		{ReadsRandomness, "crypto/ed25519", "GenerateKey", "NewKeyFromSeed Sign"},
		{ReadsRandomness, "crypto/ecdh", "Curve.GenerateKey", "GenerateKey Curve.NewPrivateKey X25519"},
		{ReadsRandomness, "crypto/mlkem", "GenerateKey768", "NewDecapsulationKey768"},
		{ReadsRandomness, "golang.org/x/crypto/nacl/box", "GenerateKey", "Precompute Seal"},
		{ReadsRandomness, "github.com/google/uuid", "New NewString NewV7", "Parse Must NewSHA1 NewMD5 NewHash"},
		{ReadsRandomness, "github.com/gofrs/uuid/v5", "NewV4 Gen.NewV7", "NewV3 NewV5 Gen.NewV5 FromString"},
		{ReadsRandomness, "github.com/hashicorp/go-uuid", "GenerateUUID", "ParseUUID FormatUUID"},
		{ReadsRandomness, "github.com/oklog/ulid/v2", "Make DefaultEntropy", "New MustNew Parse"},
		{ReadsRandomness, "github.com/segmentio/ksuid", "New", "Parse FromParts"},
		{ReadsRandomness, "github.com/rs/xid", "New", "FromString NilID"},
		{ReadsRandomness, "go.mongodb.org/mongo-driver/v2/bson", "NewObjectID", "ObjectIDFromHex NewDecoder"},
		{ReadsRandomness, "example.com/cache", "", "GenerateKey GenerateCacheKey"},
		{ReadsClock, "time", "Now Since", "Unix Date Time.Sub"},
		{UsesFiles, "os", "OpenFile File.Sync", "Getenv File.Write ReadLink"},
		{MayReset, "github.com/google/uuid", "lasttime poolPos", "NameSpaceDNS rander"},
		{MayReset, "go.uber.org/zap/zapcore", "anything", ""},
		{MayReset, "go.uber.org/zapper", "", "anything"},
		{MayReset, "k8s.io/klog/v2", "", "logging"},
		{isLocal, "log/slog", "Logger TextHandler", "Attr Value"},
		{isLocal, "github.com/armon/go-metrics", "Metrics", "Label"},
		{isLocal, "go.opentelemetry.io/otel/trace", "TracerConfig", "SpanContext"},
		{isLocal, "github.com/hashicorp/go-msgpack/v2/codec", "MsgpackHandle", "RawExt"},
		{isLocal, "google.golang.org/protobuf/types/known/timestamppb", "", "Timestamp"},
		{isLocal, "example.com/audit", "", "Logger"},
	} {
		for name := range strings.FieldsSeq(tc.yes + " " + tc.no) {
			if got := tc.holds(tc.pkg, name); got != has(tc.yes, name) {
				t.Errorf("%s.%s: got %t", tc.pkg, name, got)
			}
		}
	}
}

func TestOffersRandomness(t *testing.T) {
	for pkg, want := range map[string]bool{
		"math/rand/v2":                       true,
		"crypto/rand":                        true,
		"github.com/google/uuid":             true,
		"github.com/google/uuid/inner":       false,
		"crypto/sha256":                      false,
		"golang.org/x/crypto/nacl/secretbox": false,
		"example.com/brand":                  false,
		"time":                               false,
	} {
		if got := OffersRandomness(pkg); got != want {
			t.Errorf("%s: got %t", pkg, got)
		}
	}
}

// A new version of Go may add a function, which would otherwise pass for repeatable.
func TestAllFunctionsOfPackagesRandAreKnown(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}

	for _, pkg := range []string{"math/rand", "math/rand/v2", "crypto/rand"} {
		for _, name := range exportedFunctions(t, filepath.Join(strings.TrimSpace(string(root)), "src", pkg)) {
			takesSeed := strings.HasPrefix(name, "New") || name == "Seed"
			if ReadsRandomness(pkg, name) == takesSeed {
				t.Errorf("ReadsRandomness(%s, %s) is %t", pkg, name, takesSeed)
			}
		}
	}
}

func exportedFunctions(t *testing.T, dir string) (names []string) {
	t.Helper()
	for _, file := range parsePackage(t, dir) {
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.IsExported() {
				names = append(names, fn.Name.Name)
			}
		}
	}
	return names
}

func parsePackage(t *testing.T, dir string) (files []*ast.File) {
	t.Helper()
	pkg, err := build.ImportDir(dir, 0)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range pkg.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}
