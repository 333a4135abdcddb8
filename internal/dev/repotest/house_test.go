package repotest

import (
	"bufio"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// modulePath begins every import of this module.
const modulePath = "github.com/lockstep-raft/lockstep/"

// importPolicy lists the internal folders and third-party modules that each folder's production code may import. A
// folder's subfolders follow its rule unless they have their own; a folder in a list stands for its subfolders too.
var importPolicy = []struct {
	folder  string
	local   []string
	foreign []string
}{
	{"pagetrie", nil, nil},
	{"figure", nil, nil},
	{"exact", nil, nil},
	{"cmd/exactly", []string{"internal/host/fsutil", "exact"}, nil},
	{"memstore", []string{"internal/host/hostlimit", "pagetrie"}, []string{"golang.org/x/sys"}},
	{"memstore/bench", []string{"internal/host/hostlimit", "internal/host/cputime", "figure", "pagetrie", "memstore"}, []string{"golang.org/x/sys", "github.com/bytecodealliance/wasmtime-go/v48"}},
	{"canister", []string{"internal/text/frozen", "internal/host/fsutil", "internal/layout", "internal/text/textfile", "pagetrie", "memstore"}, []string{"github.com/bytecodealliance/wasmtime-go/v48", "golang.org/x/sys"}},
	{"canister/program", []string{"internal/text/gosymbol", "internal/text/frozen"}, nil},
	{"internal/text/gosymbol", nil, nil},
	{"canister/systemapi", []string{"canister/program", "internal/ic/certificate", "internal/text/frozen"}, nil},
	{"canister/candid", []string{"canister/systemapi", "internal/text/frozen"}, nil},
	{"snapshot", []string{"internal/layout", "internal/host/hostlimit", "pagetrie"}, []string{"github.com/hashicorp/raft", "golang.org/x/sys", "github.com/fxamacker/cbor/v2"}},
	{"fsm", []string{"internal/text/frozen", "internal/ic/canisterkeys", "internal/ic/rejects", "pagetrie", "memstore", "canister", "snapshot"},
		[]string{"github.com/hashicorp/raft", "github.com/fxamacker/cbor/v2", "golang.org/x/sync"}},
	{"fsm/bench", []string{"internal/host/cputime", "figure", "pagetrie", "memstore", "canister", "snapshot", "fsm", "testdata"},
		[]string{"github.com/hashicorp/raft", "github.com/klauspost/compress", "golang.org/x/sys"}},
	{"raftguard", nil, []string{"github.com/hashicorp/raft"}},
	{"chaos/ground", []string{"chaos/plan"}, []string{"github.com/hashicorp/raft"}}, // fsmtest has a copy
	{"node", []string{"internal/host/ctxwait", "internal/replica/outcall", "internal/host/releasenumber", "internal/host/hostlimit", "internal/replica/logstore", "internal/access", "memstore", "canister", "snapshot",
		"internal/host/portreserve", "fsm", "raftguard"}, []string{"github.com/hashicorp/raft", "github.com/prometheus/client_golang"}},
	{"node/client", []string{"canister", "fsm", "internal/access", "internal/host/connbuffer", "internal/host/ctxwait",
		"node/internal/wire", "pagetrie", "snapshot"}, nil},
	{"internal/host/ctxwait", nil, nil},
	{"node/internal/datadir", []string{"internal/layout", "internal/host/fsutil", "fsm", "internal/replica/logstore", "internal/replica/logstore/wal", "node/internal/wire",
		"node/link", "node/logfile", "pagetrie", "raftguard", "snapshot"}, []string{"github.com/hashicorp/raft"}},
	{"node/internal/icapi", []string{"canister", "fsm", "internal/ic", "internal/host/releasenumber", "node/internal/wire"}, nil},
	{"node/internal/httpapi", []string{"canister", "fsm", "internal/guest/codec", "internal/goprogram/gonames", "internal/goprogram/metadata", "internal/goprogram/candidjson",
		"internal/ic/envelope", "node/internal/icapi", "internal/access", "internal/host/hostlimit",
		"internal/host/connbuffer", "internal/text/textfile", "internal/host/ctxwait", "node/internal/telemetry", "node/internal/wire", "pagetrie"},
		[]string{"github.com/prometheus/client_golang/prometheus/promhttp"}},
	{"node/internal/membership", []string{"canister", "fsm", "internal/host/ctxwait", "node/internal/raftconfig",
		"node/internal/wire", "node/link", "raftguard"}, []string{"github.com/hashicorp/raft"}},
	{"node/internal/nodetest", []string{"internal/replica/logstore", "node/internal/wire"}, nil},
	{"node/internal/propose", []string{"fsm", "internal/replica/batchdelay", "internal/host/ctxwait",
		"node/internal/telemetry", "node/internal/wire"}, []string{"github.com/hashicorp/raft"}},
	{"node/internal/statesync", []string{"internal/host/hostlimit", "node/internal/telemetry", "node/internal/wire",
		"node/link", "raftguard", "snapshot"}, []string{"github.com/hashicorp/raft",
		"github.com/klauspost/compress/s2"}},
	{"node/internal/tcpnet", []string{"node/internal/telemetry", "node/link"},
		[]string{"github.com/hashicorp/raft"}},
	{"node/internal/telemetry", []string{"canister/systemapi", "fsm", "internal/host/hostlimit", "node/internal/wire",
		"node/link"}, []string{"github.com/hashicorp/go-hclog", "github.com/hashicorp/raft",
		"github.com/prometheus/client_golang/prometheus"}},
	{"node/internal/wire", []string{"fsm", "internal/access", "internal/host/connbuffer", "internal/host/ctxwait",
		"node/internal/raftconfig", "node/link", "pagetrie"}, []string{"github.com/hashicorp/raft"}},
	{"node/link", []string{"internal/access"}, []string{"github.com/hashicorp/raft"}},
	{"node/logfile", []string{"internal/replica/logstore/wal"}, nil},
	{"internal/replica/logstore/wal", []string{"internal/host/fsutil"}, []string{"github.com/hashicorp/raft"}},
	{"internal/replica/logstore", []string{"internal/host/fsutil", "internal/replica/logstore/wal", "node/logfile", "raftguard"},
		[]string{"github.com/hashicorp/raft", "github.com/hashicorp/raft-boltdb/v2", "go.etcd.io/bbolt"}},
	{"internal/layout", nil, nil},
	{"internal/goprogram/goversion", nil, nil},
	{"internal/goprogram/gostate", []string{"canister/program", "internal/library",
		"internal/goprogram/hints", "internal/goprogram/metadata", "internal/goprogram/goversion"}, nil},
	{"internal/goprogram/gostate/statesource", []string{"internal/goprogram/gostate", "canister", "fsm", "memstore", "snapshot"}, nil},
	{"internal/goprogram/gostate/witness", []string{"internal/goprogram/gostate", "canister", "internal/text/display"}, nil},
	{"cmd/cluster/internal/dryrun", []string{"canister", "chaos/workload", "fsm", "internal/appproperty", "internal/goprogram/gostate",
		"internal/goprogram/clientjson", "internal/goprogram/hints", "internal/goprogram/candidjson", "internal/text/display",
		"internal/guest/state", "internal/harness/goterms", "snapshot"}, nil},
	{"internal/harness/story", []string{"internal/text/display"}, nil},
	{"internal/harness/story/roundlog", []string{"pagetrie"}, nil},
	{"internal/harness/story/record", []string{"internal/goprogram/command", "canister", "fsm", "internal/goprogram/callresult", "internal/gobuild", "internal/goprogram/gostate",
		"internal/harness/story", "internal/goprogram/calltext", "internal/text/display"}, nil},
	{"internal/run/diagnose", []string{"canister", "chaos", "fsm", "internal/appproperty", "internal/fuzzer/runner",
		"internal/fuzzer/sequence", "internal/fuzzer/shrink", "internal/goprogram/gostate", "internal/host/fsutil", "internal/layout",
		"internal/goprogram/callresult", "internal/goprogram/value",
		"internal/harness/story", "internal/text/display", "snapshot"}, []string{"github.com/hashicorp/raft"}},
	{"chaos/report", []string{"canister/candid", "chaos", "fsm", "internal/host/buildid", "internal/host/fsutil", "internal/harness/story", "internal/text",
		"internal/goprogram/command", "pagetrie",
		"internal/harness/chaostext", "internal/harness/goterms", "internal/text/wording"}, []string{"github.com/anishathalye/porcupine"}},
	{"internal/harness/precompile", []string{"canister", "fsm"}, nil},
	{"internal/harness/storedstate", []string{"internal/layout", "internal/host/fsutil", "internal/replica/logstore", "node/link",
		"pagetrie", "snapshot", "fsm", "node/logfile", "chaos"},
		[]string{"github.com/hashicorp/raft"}},
	{"internal/host/fsutil", nil, []string{"github.com/gofrs/flock", "github.com/google/renameio/v2"}},
	{"internal/host/powerloss", []string{"exact"}, []string{"golang.org/x/sys"}},
	{"internal/replica/batchdelay", nil, nil},
	{"internal/host/buildid", nil, nil},
	{"internal/host/connbuffer", nil, nil},
	{"internal/host/cputime", nil, []string{"golang.org/x/sys"}},
	{"internal/host/hostlimit", nil, []string{"github.com/KimMachineGun/automemlimit"}},
	{"internal/host/portreserve", nil, nil},
	{"internal/host/sandbox", nil, []string{"golang.org/x/sys"}},
	{"internal/host/usercache", nil, nil},
	{"internal/harness/agent", []string{"canister/systemapi", "internal/ic"}, []string{"github.com/fxamacker/cbor/v2"}},
	{"internal/ic/certificate", nil, []string{"github.com/consensys/gnark-crypto", "github.com/fxamacker/cbor/v2"}},
	{"internal/ic/canisterkeys", []string{"internal/text/frozen"}, []string{"filippo.io/edwards25519", "github.com/decred/dcrd/dcrec/secp256k1/v4"}},
	{"internal/replica/outcall", []string{"fsm", "internal/text/textfile"}, []string{"golang.org/x/net/http/httpguts"}},
	{"node/internal/outcalls", []string{"fsm", "internal/host/ctxwait"}, []string{"github.com/hashicorp/raft"}},
	{"internal/ic/rejects", nil, nil},
	{"internal/ic/envelope", nil, []string{"github.com/decred/dcrd/dcrec/secp256k1/v4", "github.com/fxamacker/cbor/v2"}},
	{"chaos", []string{"internal/goprogram/gostate", "internal/harness/goterms", "internal/harness/playback", "internal/harness/story/roundlog", "internal/harness/precompile", "internal/goprogram/callresult", "internal/text/textfile", "internal/harness/knobs", "internal/chaosrun/simtest", "internal/goprogram/calltext", "internal/host/ctxwait", "internal/layout", "internal/access", "internal/ic", "internal/host/connbuffer", "internal/appproperty", "internal/harness/storedstate", "internal/host/fsutil", "internal/host/hostlimit", "internal/replica/logstore", "internal/host/powerloss", "exact", "pagetrie", "memstore", "canister", "snapshot", "fsm", "raftguard", "node", "testdata",
		"internal/text/wording"},
		[]string{"github.com/HdrHistogram/hdrhistogram-go", "github.com/anishathalye/porcupine", "github.com/hashicorp/raft", "github.com/hashicorp/go-hclog",
			"golang.org/x/sys"}},
	// reads a stopped replica's log as node wrote it, and the states that live ones hold
	{"chaos/replay", []string{"internal/text/textfile", "internal/layout", "internal/host/fsutil", "internal/replica/logstore", "pagetrie", "memstore", "canister", "snapshot", "fsm", "raftguard", "node"},
		[]string{"github.com/hashicorp/raft"}},
	{"chaos/bench/rounds", []string{"internal/harness/packagebench", "internal/layout", "canister", "internal/ic", "internal/replica/batchdelay", "internal/replica/logstore", "internal/host/connbuffer", "figure", "fsm", "node", "chaos", "testdata"},
		[]string{"github.com/hashicorp/raft", "golang.org/x/net/http2", "golang.org/x/sync", "golang.org/x/sys", "google.golang.org/protobuf"}},
	{"chaos/bench", []string{"figure", "pagetrie", "canister", "fsm", "chaos", "testdata"}, []string{"github.com/hashicorp/raft"}},
	{"chaos/sim/internal/stepcheck", []string{"chaos/ground", "chaos/history", "fsm", "node", "raftguard"},
		[]string{"github.com/hashicorp/raft"}},
	{"chaos/internal/loadinfo", []string{"internal/goprogram/metadata", "chaos/history", "chaos/workload"}, nil},
	{"chaos/internal/signer", []string{"internal/ic/envelope"}, nil},
	{"chaos/workload", []string{"internal/goprogram/clientjson",
		"internal/goprogram/gonames", "internal/goprogram/metadata", "internal/goprogram/hints", "internal/goprogram/command", "chaos/internal/signer", "pagetrie", "internal/goprogram/candidjson", "internal/text/textfile", "internal/appproperty", "canister", "fsm", "testdata",
		"internal/text/wording"}, nil},
	{"chaos/plan", nil, nil}, // fsmtest has a copy
	{"chaos/internal/proxy", nil, nil},
	{"chaos/internal/leaderproxy", nil, nil},
	{"chaos/internal/commandcalls", []string{"canister", "chaos", "fsm", "internal/goprogram/gonames", "internal/guest/codec", "internal/ic", "node", "pagetrie"}, nil},
	{"chaos/internal/crashfs", []string{"internal/layout", "snapshot", "chaos/ground", "chaos/history", "chaos/plan"}, nil},
	{"chaos/internal/localcluster",
		[]string{"internal/layout", "internal/host/fsutil", "snapshot", "node", "chaos/history", "chaos/tempdir", "chaos/internal/child",
			"internal/host/portreserve"}, nil},
	{"chaos/internal/replicahooks", []string{"internal/harness/story/roundlog", "internal/harness/knobs", "internal/layout", "internal/access", "pagetrie", "memstore", "canister", "snapshot", "fsm", "node", "chaos/history",
		"chaos/plan", "chaos/replay", "chaos/internal/sender"}, []string{"github.com/hashicorp/raft"}},
	{"chaos/history", []string{"pagetrie"}, nil},
	{"internal/text/limithint", nil, nil},
	{"internal/text/frozen", nil, nil},
	{"internal/goprogram/callresult", []string{"canister/candid"}, nil},
	{"internal/goprogram/calltext", []string{"internal/goprogram/clientjson",
		"internal/guest/codec", "internal/goprogram/omitted", "internal/goprogram/callresult",
		"canister/candid"}, nil},
	{"internal/harness/goterms", []string{"canister/candid", "canister/program", "chaos/workload", "internal/appproperty",
		"internal/goprogram/command", "internal/goprogram/gonames", "internal/goprogram/metadata", "internal/goprogram/gostate", "internal/goprogram/calltext",
		"internal/goprogram/hints",
		"internal/goprogram/candidjson",
		"internal/text/wording"}, nil},
	{"internal/text/wording", []string{"internal/text/textfile"}, nil},
	{"internal/harness/chaostext", []string{"chaos/check", "chaos/history", "internal/text/wording"}, nil},
	{"internal/goprogram/candidjson", []string{"internal/goprogram/clientjson", "internal/guest/codec",
		"internal/goprogram/metadata", "canister/candid"}, nil},
	{"chaos/check", []string{"internal/goprogram/callresult", "internal/goprogram/calltext", "internal/ic/rejects", "internal/text/textfile", "internal/text/limithint", "pagetrie", "chaos/plan", "chaos/history", "chaos/internal/rootcompare",
		"internal/text/wording"}, []string{"github.com/anishathalye/porcupine"}},
	{"cmd/cluster", []string{"internal/harness/packagebench", "internal/goprogram/callresult", "internal/host/buildid", "internal/harness/goterms", "internal/goprogram/gostate", "internal/harness/story", "internal/host/ctxwait", "internal/layout", "internal/run/application", "internal/run/chaosrun", "internal/gobuild", "internal/goprogram/candidjson", "internal/replica/outcall", "internal/fuzzer", "internal/text/display", "internal/text/demangle", "internal/appproperty", "internal/harness/storedstate", "internal/host/fsutil", "internal/host/hostlimit", "internal/text/limithint", "internal/host/releasenumber", "internal/access", "internal/needs_a_C_compiler_and_CGO_ENABLED_1", "internal/text/textfile", "pagetrie", "memstore", "canister", "snapshot", "fsm", "node", "chaos", "testdata",
		"internal/harness/chaostext", "internal/text/wording"},
		[]string{"github.com/spf13/cobra", "github.com/spf13/pflag", "go.yaml.in/yaml/v3", "golang.org/x/sys"}},
	{"internal/harness/playback", []string{"internal/goprogram/clientjson", "internal/goprogram/gostate",
		"internal/goprogram/command", "canister/candid", "chaos/workload", "fsm", "internal/goprogram/callresult",
		"internal/goprogram/value"}, nil},
	{"internal/run/application", []string{"internal/text/display", "internal/harness/goterms", "internal/goprogram/command", "internal/goprogram/callresult", "internal/host/fsutil", "internal/harness/playback",
		"canister", "chaos", "fsm", "internal/appproperty", "internal/fuzzer/runner",
		"internal/fuzzer/sequence", "internal/gobuild", "internal/goprogram/gostate",
		"internal/host/usercache", "internal/layout", "internal/harness/storedstate", "internal/text/textfile", "memstore", "node",
		"snapshot", "internal/goprogram/candidjson", "testdata",
		"internal/text/wording"}, nil},
	{"internal/goprogram/command", []string{"canister/candid", "canister/program", "internal/guest/codec",
		"internal/goprogram/gostate", "internal/goprogram/calltext"}, []string{"github.com/hashicorp/go-msgpack/v2", "google.golang.org/protobuf"}},
	{"internal/gobuild", []string{"internal/goprogram/callresult", "internal/text/display", "internal/goprogram/command", "internal/ic/rejects", "canister/candid", "canister/program", "internal/host/usercache"}, nil},
	{"internal/gosource", nil, nil},
	{"internal/gosource/upgrade", []string{"internal/gosource", "internal/gosource/gotypes",
		"internal/guest/state", "internal/library"}, nil},
	{"internal/fuzzer/native", []string{"canister/candid", "internal/gobuild", "internal/host/sandbox"},
		[]string{"golang.org/x/sync"}},
	// These four are compiled into the user's test binary.
	{"internal/fuzzer/native/wire", []string{"internal/guest/codec"}, nil},
	{"internal/fuzzer/native/record/tap", []string{"internal/fuzzer/native/wire"}, nil},
	{"internal/fuzzer/native/record/logtap", nil, nil},
	{"internal/fuzzer/native/search/probe", nil, nil},
	{"internal/fuzzer/native/search/remix", []string{"internal/guest/codec",
		"internal/fuzzer/native/search/probe", "internal/fuzzer/native/wire"}, nil},
	{"internal/goprogram/omitted", []string{"canister/candid"}, nil},
	{"internal/guest", nil, nil}, // compiled into the user's module
	{"internal/guest/protocall", nil, []string{"google.golang.org/protobuf"}},
	{"internal/run/chaosrun", []string{"canister", "chaos", "internal/run/application", "internal/harness/knobs",
		"internal/host/hostlimit", "memstore"}, nil},
	{"internal/harness/knobs", []string{"canister", "chaos/plan", "fsm", "node", "raftguard", "snapshot"}, nil},
	{"internal/chaosrun/simtest", []string{"chaos/history", "chaos/workload", "fsm",
		"internal/harness/propertymonitor", "node"}, nil},
	{"clustertest", []string{"canister", "chaos", "fsm", "internal/run/application", "internal/appproperty",
		"internal/goprogram/callresult", "internal/chaosrun/simtest", "internal/goprogram/value", "internal/gobuild", "internal/host/usercache",
		"internal/layout", "node", "internal/harness/story", "internal/text/textfile", "pagetrie",
		"internal/harness/goterms", "internal/text/wording"}, []string{"github.com/hashicorp/raft"}},
	{"clustertest/internal/stacks", nil, nil},
	{"clustertest/internal/values", []string{"internal/goprogram/clientjson",
		"canister", "internal/guest/codec", "internal/goprogram/candidjson"}, nil},
	{"internal/fuzzer", []string{"canister", "fsm", "internal/gobuild", "internal/text/display", "internal/host/fsutil"}, []string{"golang.org/x/sync"}},
	// None of the fuzzer's other packages may import the search, which is internal/fuzzer itself.
	{"internal/goprogram/value", []string{"canister/candid", "internal/guest/codec"}, nil},
	{"internal/fuzzer/generate", []string{"canister/candid", "internal/goprogram/value", "internal/goprogram/hints"}, nil},
	{"internal/fuzzer/typed", []string{"canister/candid", "internal/fuzzer/generate", "internal/goprogram/value",
		"internal/guest/codec", "internal/goprogram/hints", "internal/goprogram/omitted"}, nil},
	{"internal/fuzzer/sequence", []string{"canister", "chaos/workload", "fsm", "internal/goprogram/value", "internal/text/display", "internal/text/textfile",
		"internal/text/wording"}, nil},
	{"internal/fuzzer/runner", []string{"internal/goprogram/gostate", "internal/goprogram/command", "canister", "chaos/workload", "fsm", "internal/appproperty", "internal/goprogram/callresult",
		"internal/fuzzer/sequence", "internal/goprogram/value", "internal/gobuild", "internal/ic/rejects",
		"internal/harness/story", "internal/goprogram/calltext", "internal/text/demangle", "internal/text/display", "internal/harness/goterms",
		"internal/text/wording"}, nil},
	{"internal/fuzzer/twin", []string{"canister", "fsm", "internal/appproperty", "internal/fuzzer/runner", "internal/text/wording",
		"internal/fuzzer/sequence", "internal/fuzzer/shrink", "internal/gobuild", "internal/goprogram/gostate", "internal/harness/story",
		"internal/text/display", "internal/harness/goterms"}, nil},
	{"internal/fuzzer/shrink", []string{"internal/goprogram/clientjson", "internal/guest/codec", "canister", "fsm", "internal/fuzzer/runner", "internal/fuzzer/sequence",
		"internal/goprogram/value", "internal/goprogram/omitted", "internal/text/display"}, nil},
	{"internal/fuzzer/proposal", []string{"canister/candid", "internal/fuzzer/runner", "internal/fuzzer/sequence",
		"internal/goprogram/value", "internal/gobuild", "internal/goprogram/gostate"}, nil},
	{"cmd/cluster/internal/chaoscmd/htmlreport", []string{"chaos/report", "internal/fuzzer/runner", "internal/fuzzer/sequence",
		"internal/text/display", "internal/text/textfile",
		"internal/text/wording"}, nil},
	{"internal/text/display", []string{"internal/text/textfile"}, nil},
	{"internal/harness/packagebench", []string{"internal/gobuild", "internal/layout", "internal/replica/logstore", "node"},
		[]string{"github.com/hashicorp/raft"}},
	{"cmd/cluster/internal/benchcmd/guestbench", []string{"pagetrie", "memstore", "canister", "fsm", "chaos/workload", "internal/host/cputime", "testdata"}, nil},
	{"internal/text/demangle", nil, []string{"github.com/ianlancetaylor/demangle"}},
	{"testdata", nil, nil},
	{"examples", nil, nil},
	{"examples/kv", nil, []string{"github.com/hashicorp/raft"}},
	{"examples/queue", nil, []string{"github.com/hashicorp/raft"}},
	{"internal/access", []string{"internal/host/fsutil", "internal/text/textfile"}, nil},
	{"internal/text/textfile", nil, nil},
	{"internal/appproperty", []string{"canister", "fsm"}, nil},
	{"internal/harness/propertymonitor", []string{"canister/candid", "chaos/history", "chaos/workload", "fsm",
		"internal/appproperty", "internal/host/ctxwait", "node"}, nil},
	{"internal/dev/copytofsmtest", []string{"internal/host/fsutil"}, nil},
	{"internal/dev/selectlongtests", nil, nil},
	{"internal/dev/overlay", nil, nil},
	{"internal/dev/facility", nil, nil},
	{"internal/dev/chaoscover", []string{"internal/dev/overlay"}, nil},
	{"internal/dev/mutate", []string{"internal/dev/overlay"}, []string{"golang.org/x/tools"}},
	{"internal/host/releasenumber", nil, nil},
	{"internal/dev/repotest", nil, nil},
	{"internal/dev/sweep", nil, nil},
	{"internal/dev/testfiles", nil, nil},
	{"internal/dev/testcache", []string{"internal/host/usercache"}, nil},
	{"internal/dev/apicompat", []string{"internal/host/fsutil"}, []string{"golang.org/x/tools"}},
	{"internal/needs_a_C_compiler_and_CGO_ENABLED_1", nil, nil}, // empty
	{"fsmtest", nil, []string{"github.com/hashicorp/raft"}},
}

// longFiles are the production files over maxFileLines, each with its reason.
var longFiles = map[string]string{}

const maxFileLines = 500

// tracked are the files that git tracks, or nil outside a checkout. Untracked files are not checked.
func tracked(t *testing.T) map[string]bool {
	t.Helper()
	watchRepository(t)
	if _, err := os.Stat(".git"); err != nil {
		return nil
	}
	out, err := exec.Command("git", "ls-files", "-z").Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	files := map[string]bool{}
	for name := range strings.SplitSeq(string(out), "\x00") {
		files[name] = true
	}
	return files
}

// goFiles lists the module's Go files that git tracks, by slash path from the root, and those of the module fsmtest. Other nested modules and
// guest programs are not part of it.
func goFiles(t *testing.T) []string {
	t.Helper()
	known := tracked(t)
	var files []string
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		if entry.IsDir() {
			_, nested := os.Stat(filepath.Join(name, "go.mod"))
			if name != "." && name != "fsmtest" && (nested == nil || strings.HasPrefix(path.Base(name), ".") ||
				name != "testdata" && strings.Contains("/"+name+"/", "/testdata/")) {
				return fs.SkipDir
			}
			return nil
		}
		if strings.HasSuffix(name, ".go") && (known == nil || known[name]) {
			files = append(files, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func isTest(name string) bool { return strings.HasSuffix(name, "_test.go") }

func imports(t *testing.T, name string) []string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, spec := range file.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, p)
	}
	return out
}

func TestImportsFollowThePolicy(t *testing.T) {
	for _, name := range goFiles(t) {
		folder := path.Dir(name)
		if isTest(name) || folder == "." {
			continue
		}
		rule := slices.IndexFunc(importPolicy, func(p struct {
			folder  string
			local   []string
			foreign []string
		}) bool {
			return folder == p.folder
		})
		for parent := folder; rule < 0 && parent != "."; {
			parent = path.Dir(parent)
			for i := range importPolicy {
				if importPolicy[i].folder == parent {
					rule = i
				}
			}
		}
		if rule < 0 {
			t.Errorf("%s: folder %s is not in the import policy", name, folder)
			continue
		}
		for _, imported := range imports(t, name) {
			if local, ok := strings.CutPrefix(imported, modulePath); ok {
				if !slices.ContainsFunc(append(importPolicy[rule].local, importPolicy[rule].folder), func(allowed string) bool {
					return local == allowed || strings.HasPrefix(local, allowed+"/")
				}) {
					t.Errorf("%s imports %s of this module: %s may only import %v", name, local, folder, importPolicy[rule].local)
				}
				continue
			}
			first, _, _ := strings.Cut(imported, "/")
			if !strings.Contains(first, ".") {
				continue // standard library
			}
			if !slices.ContainsFunc(importPolicy[rule].foreign, func(p string) bool {
				return imported == p || strings.HasPrefix(imported, p+"/")
			}) {
				t.Errorf("%s imports %s, whose home is not %s", name, imported, folder)
			}
		}
	}
}

func TestCgoAndUnsafeStayInTheirFiles(t *testing.T) {
	for _, name := range goFiles(t) {
		folder, _, _ := strings.Cut(name, "/")
		home := folder == "memstore" || folder == "canister"
		walk := folder == "fsmtest" || strings.HasPrefix(name, "internal/guest/")        // look into users' state
		kernel := folder == "exact" || strings.HasPrefix(name, "internal/host/sandbox/") // make raw system calls
		base := strings.TrimSuffix(strings.TrimSuffix(name, ".go"), "_test")
		for _, imported := range imports(t, name) {
			if imported == "C" && !(home && strings.HasSuffix(base, "_cgo")) {
				t.Errorf("%s uses cgo: only memstore/*_cgo.go and canister/*_cgo.go may", name)
			}
			if imported == "unsafe" && !(home && strings.HasSuffix(base, "_cgo") || (home || walk || kernel) && strings.HasSuffix(base, "_unsafe")) {
				t.Errorf("%s imports unsafe: only memstore, canister, exact, sandbox, fsmtest and guest may, in *_unsafe.go, and in *_cgo.go", name)
			}
		}
	}
}

func TestEveryPackageHasADocFile(t *testing.T) {
	for _, rule := range importPolicy {
		if rule.folder == "testdata" || strings.HasPrefix(rule.folder, "examples") || strings.HasPrefix(rule.folder, "cmd/") {
			continue
		}
		if _, err := os.Stat(filepath.Join(rule.folder, "doc.go")); err != nil {
			t.Errorf("%s has no doc.go: purpose, picture, invariants, sources", rule.folder)
		}
	}
}

func TestFilesAreShort(t *testing.T) {
	for _, name := range goFiles(t) {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		lines := 0
		for scanner := bufio.NewScanner(file); scanner.Scan(); {
			lines++
		}
		_ = file.Close()
		if lines > maxFileLines && !isTest(name) && longFiles[name] == "" {
			t.Errorf("%s has %d lines, over %d: split it, or give the reason in longFiles", name, lines, maxFileLines)
		}
	}
}

func TestPackagesAreNamedAfterWhatTheyAre(t *testing.T) {
	banned := []string{"util", "utils", "common", "types", "helpers", "misc", "base"}
	for _, name := range goFiles(t) {
		if folder := path.Base(path.Dir(name)); slices.Contains(banned, folder) {
			t.Errorf("%s: a package named %q says nothing", name, folder)
		}
	}
}

func TestNothingIsLeftUnfinished(t *testing.T) {
	for _, name := range goFiles(t) {
		if path.Base(name) == "house_test.go" {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, marker := range []string{"TODO", "FIXME", "XXX", "not implemented"} {
			if strings.Contains(string(text), marker) {
				t.Errorf("%s contains %q", name, marker)
			}
		}
	}
}
