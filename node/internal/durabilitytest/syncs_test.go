//go:build linux && amd64

package durabilitytest

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/powerloss"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// sync is a place in the stores that syncs.
type sync struct {
	name string
	// pattern matches powerloss.Sync.String. A call belongs to the first entry of syncs that matches.
	pattern  string
	scenario string
	// unnecessary says why the stores survive without the sync. It is empty if they do not.
	unnecessary string
}

// syncs lists every sync of the log stores, the checkpoint store and the data directory.
//
// Three things have none on purpose. The file commit is only a hint. The pages of an interrupted transfer are verified
// when they are read again. If the quarantine of a single checkpoint is undone, the replica finds the corruption again.
var syncs = []sync{
	{"bolt/new-file", `\(\*DB\).init`, "bolt", "the first transaction syncs the file before it gets its name"},
	{"bolt/growth", `\(\*DB\).grow`, "bolt", "the transaction's fdatasync covers the size"},
	{"bolt/pages", `\(\*Tx\).write `, "bolt", ""},
	{"bolt/meta-page", `\(\*Tx\).writeMeta`, "bolt", ""},
	{"bolt/name", `SyncDir logstore.create`, "bolt", ""},

	{"wal/new-file", `fsutil.replace .*wal.Create`, "wal", ""},
	{"wal/name", `SyncDir .*wal.Create`, "wal", ""},
	{"wal/open", `\(\*Log\).settle`, "wal", ""},
	{"wal/append", `\(\*Log\).append`, "wal", ""},
	{"wal/compaction", `\(\*Log\).compact`, "wal", ""},

	{"checkpoint/store-name", `snapshot.mkdirAll`, "checkpoints", ""},
	{"checkpoint/transferred-table", `\(\*Transfer\).table`, "checkpoints", ""},
	{"checkpoint/streamed-table", `/table .*snapshot.syncAndClose`, "checkpoints", ""},
	{"checkpoint/table", `/table .*writeFile`, "checkpoints", ""},
	{"checkpoint/page-file", `\.pages `, "checkpoints", ""},
	{"checkpoint/tree-file", `\.tree `, "checkpoints", ""},
	{"checkpoint/manifest", `/manifest `, "checkpoints", ""},
	{"checkpoint/file-names", `SyncDir snapshot.\(\*Sink\).complete`, "checkpoints", ""},
	{"checkpoint/removal", `retainLocked`, "checkpoints", ""},
	{"checkpoint/publication", `\(\*Store\).publish`, "checkpoints", ""},

	{"start/parents", `SyncParents .*syncNames`, "metadata", ""},
	{"start/checkpoints", `/checkpoints .*syncNames`, "checkpoints", ""},
	{"start/evidence", `/evidence/.*syncNames`, "metadata", ""},
	{"start/directory", `syncNames`, "metadata", ""},

	{"import/node.json", `fsutil.replace .*\(\*ImportConfig\).fill `, "import", ""},
	{"import/node.json-name", `fsutil.Replace .*\(\*ImportConfig\).fill `, "import", ""},
	{"import/name", `SyncParents datadir.Import`, "import", ""},
	{"import/leftovers", `claimEmpty`, "import-again", ""},
	{"import/in-place", `SyncDir datadir.\(\*ImportConfig\).fillInPlace`, "import-in-place", ""},

	{"metadata/node.json", `/\.node\.json`, "metadata", ""},
	{"metadata/node.json-name", `\(\*Dir\).update`, "metadata", ""},
	{"metadata/joining", `/\.joining`, "metadata", "node.json says the same; the file is for older releases"},
	{"metadata/joining-name", `\(\*Dir\).(initialize|JoinStrictly)`, "metadata", "node.json says the same"},
	{"metadata/joined", `\(\*Dir\).Joined`, "old-marker", ""},
	{"evidence/folder", `SyncParents .*KeepEvidence`, "metadata", ""},
	{"evidence/report", `/\.report\.json`, "metadata", ""},
	{"evidence/report-name", `KeepEvidence`, "metadata", ""},

	{"quarantine/folder", `SyncParents .*Quarantine`, "quarantine", ""},
	{"quarantine/report", `/\.LOST-COMMITS`, "quarantine", ""},
	{"quarantine/report-name", `fsutil.Replace .*Quarantine`, "quarantine-without-term", ""},
	{"quarantine/move", `moveTo`, "quarantine-without-term", ""},
	{"quarantine/old-log", `/set-aside/.*SyncDir datadir.\(\*Dir\).quarantineLog`, "quarantine", ""},
	{"quarantine/new-log", `SyncDir datadir.\(\*Dir\).quarantineLog`, "quarantine",
		"the move of the commit hint syncs the directory next"},
}

var patterns = func() (all []*regexp.Regexp) {
	for _, s := range syncs {
		if os.Getenv(processVariable) == "" { // a campaign's processes must start quickly
			all = append(all, regexp.MustCompile(s.pattern))
		}
	}
	return all
}()

// syncOf returns the name of the entry that a call belongs to, or "".
func syncOf(call powerloss.Sync) string {
	text := call.String()
	if i := slices.IndexFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(text) }); i >= 0 {
		return syncs[i].name
	}
	return ""
}

// full reports whether `make power-loss` runs the tests.
func full() bool { return os.Getenv("LOCKSTEP_POWER_LOSS") == "all" }

// mostProcesses is the length of a full campaign. Both tests use the same seed, so a campaign that fails without a sync
// has passed with it.
const mostProcesses = 600

func TestStoresSurvive(t *testing.T) {
	longtest.Require(t, "it starts many processes")
	processes := 8
	if full() {
		processes = mostProcesses
	}
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			n, err := campaign(t, s, processes, func(call powerloss.Sync) bool {
				if syncOf(call) == "" {
					t.Errorf("the table of syncs lacks this one: %v", call)
				}
				return false
			})
			if err != nil {
				t.Errorf("LOCKSTEP_SEED=%d, process %d: %v", seed(), n, err)
			}
		})
	}
}

// sample is the part of syncs that `make check-full` covers.
var sample = []string{
	"bolt/meta-page", "wal/append", "checkpoint/page-file", "checkpoint/removal", "start/parents", "start/checkpoints",
	"import/name", "metadata/joined", "evidence/folder", "quarantine/folder",
}

func TestMissingSyncsAreFound(t *testing.T) {
	longtest.Require(t, "it starts many processes")
	for _, s := range syncs {
		if full() || slices.Contains(sample, s.name) {
			t.Run(s.name, s.remove)
		}
	}
}

func (s sync) remove(t *testing.T) {
	processes, ignored := mostProcesses, 0
	if s.unnecessary != "" {
		processes /= 2
	}
	n, err := campaign(t, scenarioNamed(s.scenario), processes, func(call powerloss.Sync) bool {
		if syncOf(call) != s.name {
			return false
		}
		ignored++
		return true
	})
	switch {
	case ignored == 0:
		t.Errorf("no call matches %s (%v)", s.pattern, err)
	case err == nil && s.unnecessary == "":
		t.Errorf("LOCKSTEP_SEED=%d: not found in %d processes", seed(), n)
	case err == nil:
		t.Logf("not necessary: %s", s.unnecessary)
	case s.unnecessary != "":
		t.Errorf("the sync is necessary after all: process %d %v", n, err)
	default:
		t.Logf("found by process %d %v", n, err)
	}
}
