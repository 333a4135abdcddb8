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
	"github.com/hashicorp/raft": {"chaos", "clustertest", "examples", "fsm", "fsmtest", "chaos",
		"fsmtest/judge", "internal/dev/archivetest", "internal/dev/raftfiles", "recovery",
		"node/logstore", "fuzz/diagnose", "node", "raftguard", "snapshot"},
	"github.com/hashicorp/raft-boltdb/v2": {"internal/dev/raftfiles", "node/logstore"},
	"github.com/ianlancetaylor/demangle":  {"internal/text/demangle"},
	"github.com/klauspost/compress":       {"fsm/bench", "node/internal/statesync"},
	"github.com/prometheus/client_golang": {"recovery/follow", "node"},
	"github.com/spf13/cobra":              {"cmd/cluster"},
	"github.com/spf13/pflag":              {"cmd/cluster"},
	"go.etcd.io/bbolt": {"examples/counters", "fsmtest/judge/raftfolder",
		"node/logstore"},
	"go.yaml.in/yaml/v3": {"cmd/cluster"},
	"golang.org/x/mod":   {"goprogram/internal/goclient"},
	"golang.org/x/net":   {"chaos/bench/rounds", "chaos/simhttp", "node/outcall"},
	"golang.org/x/sync": {"chaos/bench/rounds", "chaos/internal/bitrot", "fsm", "fsmtest/judge",
		"fuzz"},
	"golang.org/x/sys":           {"chaos", "cmd/cluster", "fsm/bench", "internal/host", "memstore", "snapshot"},
	"golang.org/x/text":          {"internal/text/textfile"},
	"golang.org/x/tools":         {"internal/dev", "goprogram/gosource"},
	"google.golang.org/protobuf": {"chaos/bench/rounds", "goprogram/module/command", "goprogram/guest/protocall"},

	// The imports of raft-wal's main package and of its fs redirect package log, and open a socket, in every process.
	"github.com/hashicorp/raft-wal/metadb":  {"fsmtest/judge/raftfolder"},
	"github.com/hashicorp/raft-wal/segment": {"fsmtest/judge/raftfolder"},
	"github.com/hashicorp/raft-wal/types":   {"fsmtest/judge/raftfolder"},
}

// denied has the imports that the order would allow, but that would break a property of a folder.
var denied = []struct {
	folders, imports []string
	reason           string
}{
	{folders: []string{"node", "goprogram/module"}, imports: []string{"go/types"},
		reason: "a replica reads a module without Go's type checker"},
	{folders: []string{"canister", "fsm"}, imports: []string{"internal/text/display", "internal/text/wording"},
		reason: "the texts of outcomes are replicated, so they must not follow the wording for people"},
	{folders: []string{"client"}, imports: []string{"client"},
		reason: "its packages are copied unchanged, so they import only the standard library"},
	{folders: []string{"node/client"}, imports: []string{"node/internal/httpapi", "node/internal/datadir"},
		reason: "a client does not link the server"},
}

// place is the position of a folder in the order of layers.
type place struct {
	// rank grows towards the base.
	rank int
	// group is the same for folders that may import each other.
	group string
}

// layers has the place of each folder that the order names.
type layers map[string]place

// parseLayers reads lines in the notation of DESIGN.md: a layer's name, two spaces, and its folders.
func parseLayers(text string) layers {
	l := layers{}
	rank := 0
	for line := range strings.Lines(text) {
		_, folders, _ := strings.Cut(line, "  ")
		for step := range strings.SplitSeq(folders, ">") {
			rank++
			for group := range strings.SplitSeq(step, ",") {
				for folder := range strings.SplitSeq(group, "+") {
					l[strings.TrimSpace(folder)] = place{rank: rank, group: strings.TrimSpace(group)}
				}
			}
		}
	}
	return l
}

// placeOf returns the place of a package. A folder that the order does not name comes after all others.
func (l layers) placeOf(pkg string) place {
	folder, rest, _ := strings.Cut(pkg, "/")
	if folder == "internal" {
		below, _, _ := strings.Cut(rest, "/")
		folder = path.Join(folder, below)
	}
	if p, ok := l[folder]; ok {
		return p
	}
	return place{rank: len(l) + 1, group: folder}
}

func (l layers) allows(importer, imported string) bool {
	from, to := l.placeOf(importer), l.placeOf(imported)
	return from.group == to.group || from.rank < to.rank
}

// designedLayers returns the order that DESIGN.md states.
func designedLayers(t *testing.T) layers {
	t.Helper()
	design, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	_, block, found := strings.Cut(string(design), "```layers\n")
	if !found {
		t.Fatal("DESIGN.md has no block of layers")
	}
	block, _, _ = strings.Cut(block, "```")
	return parseLayers(block)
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
	order := designedLayers(t)
	for folder := range order {
		if _, err := os.Stat(folder); err != nil {
			t.Errorf("DESIGN.md names %q in its layers: %v", folder, err)
		}
	}

	for _, name := range slices.DeleteFunc(goFiles(t), isTest) {
		for _, imported := range imports(t, name) {
			local, isLocal := strings.CutPrefix(imported, modulePath)
			host, _, _ := strings.Cut(imported, "/")
			for _, d := range denied {
				if isInAny(path.Dir(name), d.folders) && isInAny(local, d.imports) {
					t.Errorf("%s imports %s: %s", name, local, d.reason)
				}
			}

			switch {
			case isLocal && !order.allows(path.Dir(name), local):
				t.Errorf("%s imports %s, which does not follow it in the layers of DESIGN.md", name, local)
			case !isLocal && strings.Contains(host, ".") && !isAtHome(path.Dir(name), imported):
				t.Errorf("%s imports %s, but its folder is not among that module's homes", name, imported)
			}
		}
	}
}

func TestNotationOfLayers(t *testing.T) {
	order := parseLayers("the top  cmd > chaos + chaos\nbase     canister, snapshot > memstore\n")
	for _, tc := range []struct {
		importer, imported string
		want               bool
	}{
		{importer: "cmd/cluster", imported: "memstore/bench", want: true},
		{importer: "memstore", imported: "memstore/internal/pagecmp", want: true},
		{importer: "chaos/sim", imported: "chaos/knobs", want: true},
		{importer: "chaos/knobs", imported: "chaos/plan", want: true},
		{importer: "memstore", imported: "internal/unnamed", want: true},
		{importer: "chaos", imported: "cmd/cluster"},
		{importer: "canister", imported: "chaos/plan"},
		{importer: "canister", imported: "snapshot"},
		{importer: "snapshot", imported: "canister"},
		{importer: "internal/unnamed", imported: "memstore"},
		{importer: "internal/unnamed", imported: "internal/other"},
		{importer: "internal/harnessed", imported: "chaos"},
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
