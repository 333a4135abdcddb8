package repotest

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// homes has the folders whose production code may import each third-party module. A folder includes its subfolders.
var homes = map[string][]string{
	"filippo.io/edwards25519":                     {"internal/ic"},
	"github.com/HdrHistogram/hdrhistogram-go":     {"chaos"},
	"github.com/KimMachineGun/automemlimit":       {"internal/host/hostlimit"},
	"github.com/anishathalye/porcupine":           {"chaos"},
	"github.com/bytecodealliance/wasmtime-go/v48": {"canister", "memstore/bench"},
	"github.com/consensys/gnark-crypto":           {"internal/ic/certificate"},
	"github.com/decred/dcrd/dcrec/secp256k1/v4":   {"internal/ic"},
	"github.com/fxamacker/cbor/v2":                {"fsm", "chaos/agent", "internal/ic"},
	"github.com/gofrs/flock":                      {"internal/host/fsutil"},
	"github.com/google/renameio/v2":               {"internal/host/fsutil"},
	"github.com/hashicorp/go-hclog":               {"chaos", "node/internal/telemetry"},
	"github.com/hashicorp/go-msgpack/v2":          {"fsmtest/judge/raftfolder", "goprogram/module/command"},
	"github.com/hashicorp/raft": {"chaos", "clustertest", "examples", "fsm", "fsmtest", "fuzz/diagnose",
		"internal/dev/archivetest", "internal/dev/raftfiles", "recovery", "node", "raftguard", "snapshot"},
	"github.com/hashicorp/raft-boltdb/v2": {"internal/dev/raftfiles", "node/logstore"},
	"github.com/ianlancetaylor/demangle":  {"internal/text/symbol"},
	"github.com/klauspost/compress":       {"fsm/bench", "node/internal/statesync"},
	"github.com/prometheus/client_golang": {"recovery/follow", "node"},
	"github.com/spf13/cobra":              {"cmd/cluster"},
	"github.com/spf13/pflag":              {"cmd/cluster"},
	"go.etcd.io/bbolt":                    {"examples/counters", "fsmtest/judge/raftfolder", "node/logstore"},
	"go.yaml.in/yaml/v3":                  {"cmd/cluster"},
	"golang.org/x/mod":                    {"goprogram/internal/goclient"},
	"golang.org/x/net":                    {"chaos/bench/rounds", "chaos/simhttp", "node/outcall"},
	"golang.org/x/sync":                   {"chaos/bench/rounds", "chaos/internal/bitrot", "fsm", "fsmtest/judge", "fsmtest/internal", "fuzz"},
	"golang.org/x/sys":                    {"chaos", "cmd/cluster", "fsm/bench", "internal/host", "memstore", "snapshot"},
	"golang.org/x/text":                   {"internal/text/textfile"},
	"golang.org/x/tools":                  {"internal/dev", "goprogram/gosource", "goprogram/internal"},
	"google.golang.org/protobuf":          {"chaos/bench/rounds", "goprogram/module/command", "goprogram/guest/protocall"},

	// The imports of raft-wal's main package and of its fs redirect package log, and open a socket, in every process.
	"github.com/hashicorp/raft-wal/metadb":  {"fsmtest/judge/raftfolder"},
	"github.com/hashicorp/raft-wal/segment": {"fsmtest/judge/raftfolder"},
	"github.com/hashicorp/raft-wal/types":   {"fsmtest/judge/raftfolder"},
}

// denied has the imports that the order would allow, but that would break a property of a folder.
var denied = []struct {
	folders, except, imports []string
	reason                   string
}{
	{folders: []string{"node", "goprogram/module"},
		imports: []string{"go/types", "goprogram/gosource", "goprogram/gobuild", "goprogram/internal"},
		reason:  "a replica reads a module without Go's type checker"},
	{folders: []string{"canister", "fsm"}, except: []string{"fsm/bench"},
		imports: []string{"internal/text/display", "internal/text/wording"},
		reason:  "the texts of outcomes are replicated, so they must not follow the wording for people"},
	{folders: []string{"goprogram/guest", "goprogram/library"},
		imports: []string{"goprogram/gobuild", "goprogram/gosource", "goprogram/internal", "goprogram/module", "fsm",
			"snapshot", "canister", "memstore", "pagetrie", "raftguard", "internal"},
		reason: "a build copies it into the user's module"},
	{folders: []string{"client"}, imports: []string{"client"},
		reason: "its packages are copied unchanged, so they import only the standard library"},
	{folders: []string{"node/client"}, imports: []string{"node/internal/httpapi", "node/internal/datadir"},
		reason: "a client does not link the server"},
}

// testHelpers has the packages outside internal/dev that only tests import, and that use its helpers.
var testHelpers = []string{"fsmtest/internal/judgetest"}

// order lists folders. Each may import only itself and those after it.
type order []string

// parseOrder reads lines that each begin with a folder, as in DESIGN.md.
func parseOrder(text string) (o order) {
	for line := range strings.Lines(text) {
		o = append(o, strings.TrimSuffix(strings.Fields(line)[0], "/"))
	}
	return o
}

// rank returns the position of a package's folder. One that the order does not name, such as testdata, comes last.
func (o order) rank(pkg string) int {
	if i := slices.IndexFunc(o, func(folder string) bool { return isInAny(pkg, []string{folder}) }); i >= 0 {
		return i
	}
	return len(o)
}

func (o order) allows(importer, imported string) bool {
	from := o.rank(importer)
	return from < len(o) && from <= o.rank(imported)
}

// designedOrder returns the order that DESIGN.md states, after the folders that the product never imports.
func designedOrder(t *testing.T) order {
	t.Helper()
	design, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, found := strings.Cut(string(design), "```folders\n")
	if !found {
		t.Fatal("DESIGN.md has no block of folders")
	}
	block, _, _ = strings.Cut(block, "```")
	return append(order{"internal/dev", "examples"}, parseOrder(block)...)
}

// isInAny reports whether a slash path is one of the parents, or below one.
func isInAny(name string, parents []string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool { return strings.HasPrefix(name+"/", parent+"/") })
}

// isAtHome reports whether the package pkg may import a package of a third party.
func isAtHome(pkg, imported string) bool {
	for module, folders := range homes {
		if isInAny(imported, []string{module}) {
			return isInAny(pkg, folders)
		}
	}
	return false
}

func TestImportsFollowTheLayers(t *testing.T) {
	order := designedOrder(t)
	for _, folder := range order {
		if _, err := os.Stat(folder); err != nil {
			t.Errorf("DESIGN.md names %q among its folders: %v", folder, err)
		}
	}

	for _, name := range slices.DeleteFunc(goFiles(t), isTest) {
		for _, imported := range imports(t, name) {
			local, isLocal := strings.CutPrefix(imported, modulePath)
			host, _, _ := strings.Cut(imported, "/")
			for _, d := range denied {
				applies := isInAny(path.Dir(name), d.folders) && !isInAny(path.Dir(name), d.except)
				if applies && isInAny(local, d.imports) {
					t.Errorf("%s imports %s: %s", name, local, d.reason)
				}
			}

			switch {
			case isInAny(name, testHelpers) && isInAny(local, []string{"internal/dev"}):
			case isLocal && !order.allows(path.Dir(name), local):
				t.Errorf("%s imports %s, which does not follow it in the order of DESIGN.md", name, local)
			case !isLocal && strings.Contains(host, ".") && !isAtHome(path.Dir(name), imported):
				t.Errorf("%s imports %s, but its folder is not among that module's homes", name, imported)
			}
		}
	}
}

// copied has the packages that builds copy into users' modules. They lie below the package that embeds them.
var copied = []string{"goprogram/guest", "fuzz/native", "fsmtest/judge/image", "fsmtest/judge/machine",
	"chaos/bench/packagebench/store"}

func TestPackagesOfOneFolderAreInternal(t *testing.T) {
	top := func(pkg string) string { folder, _, _ := strings.Cut(pkg, "/"); return folder }
	isShared := map[string]bool{}
	for _, name := range goFiles(t) {
		for _, imported := range imports(t, name) {
			if local, isLocal := strings.CutPrefix(imported, modulePath); isLocal {
				isShared[local] = isShared[local] || top(name) != top(local)
			}
		}
	}

	for pkg, shared := range isShared {
		isPrivate := strings.Contains(pkg+"/", "/internal/") || strings.Contains(pkg, "/testdata/")
		isExempt := pkg == top(pkg) || pkg == "fsmtest/judge" || isInAny(pkg, append(copied, "examples", "internal"))
		if !shared && !isPrivate && !isExempt {
			t.Errorf("only %s uses %s: move it into %[1]s/internal", top(pkg), pkg)
		}
	}
}

func TestNotationOfTheOrder(t *testing.T) {
	order := parseOrder("cmd/  the commands\nchaos/  faults\nmemstore/  memory\ninternal/host/  files\n")
	for _, tc := range []struct {
		importer, imported string
		want               bool
	}{
		{importer: "cmd/cluster", imported: "memstore/bench", want: true},
		{importer: "memstore", imported: "memstore/internal/pagecmp", want: true},
		{importer: "memstore", imported: "internal/host/fsutil", want: true},
		{importer: "memstore", imported: "internal/unnamed", want: true},
		{importer: "chaos", imported: "cmd/cluster"},
		{importer: "internal/host/fsutil", imported: "chaos/plan"},
		{importer: "internal/unnamed", imported: "memstore"},
		{importer: "internal/unnamed", imported: "internal/other"},
		{importer: "chaosmonkey", imported: "memstore"},
	} {
		if got := order.allows(tc.importer, tc.imported); got != tc.want {
			t.Errorf("%s imports %s: allowed is %t", tc.importer, tc.imported, got)
		}
	}
}

func TestHomesAreExact(t *testing.T) {
	if !isAtHome("node/link", "github.com/hashicorp/raft") || isAtHome("node", "github.com/hashicorp/raft-boltdb/v2") {
		t.Error("raft and raft-boltdb do not each have their own homes")
	}
}
