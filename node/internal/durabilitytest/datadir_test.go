//go:build linux && amd64

package durabilitytest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/raftguard"
)

const cluster = "demo"

var scenarios = []scenario{
	logScenario(logstore.Bolt), logScenario(logstore.WAL), checkpointScenario, metadataScenario, oldMarkerScenario,
	quarantineScenario("quarantine", 7), quarantineScenario("quarantine-without-term", 0),
	importScenario("import", nil), importScenario("import-in-place", mkdirAll),
	importScenario("import-again", killImport),
}

func scenarioNamed(name string) scenario {
	return scenarios[slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == name })]
}

func openDir(dir string) *datadir.Dir {
	return value(datadir.Open(dir, datadir.Meta{Format: datadir.Format, Cluster: cluster, Node: "n1"}))
}

func exists(path ...string) bool {
	_, err := os.Stat(filepath.Join(path...))
	return err == nil
}

// metadataScenario changes node.json and the other small files.
var metadataScenario = scenario{name: "metadata", steps: 5, open: func(dir string) (int, func(int)) {
	d := openDir(dir)
	root := pagetrie.Hash{}.String()
	steps := []func() error{
		func() error { return d.Belong(link.Identity{1}) },
		d.Joined,
		func() error { return d.KeepRoster([]byte("{}")) },
		d.JoinStrictly,
		func() error {
			_, err := d.KeepEvidence(&datadir.Evidence{Round: 1, Own: root, Attested: root})
			return err
		},
	}
	strictly := value(d.Strictly())
	done := []bool{value(d.Identity()).Known(), !value(d.Joining()) || strictly, d.Roster() != nil, strictly,
		value(d.FindEvidence()) != nil, false}
	count := slices.Index(done, false)
	require(!slices.Contains(done[count:], true), "a step is lost, but a later one is done: %v", done)
	return count, func(i int) { must(steps[i]()) }
}}

// oldMarkerScenario lets a replica join whose marker is only the file, as after an early release or a torn Joined.
var oldMarkerScenario = scenario{name: "old-marker", steps: 1,
	prepare: func(dir string) {
		d := openDir(dir)
		must(errors.Join(d.Joined(), os.WriteFile(d.File(datadir.JoiningFile), nil, 0o644), d.Close()))
	},
	open: func(dir string) (int, func(int)) {
		if d := openDir(dir); value(d.Joining()) {
			return 0, func(int) { must(d.Joined()) }
		}
		return 1, nil
	},
}

// quarantineScenario quarantines a log with one entry and a term, and a checkpoint.
func quarantineScenario(name string, term uint64) scenario {
	prepare := func(dir string) {
		d := openDir(dir)
		log := value(d.OpenLog(logstore.Bolt))
		must(errors.Join(raftguard.RestoreTerm(raftguard.StrictStable(log), term), log.StoreLog(logEntry(1))))
		must(d.Joined())
		writeCheckpoint(openStore(dir), 1)
		must(errors.Join(log.Close(), d.Close()))
	}
	return scenario{name: name, steps: 1, prepare: prepare, open: func(dir string) (int, func(int)) {
		d, aside := openDir(dir), filepath.Join(dir, datadir.QuarantineDir, "*")
		entries, haveTerm := summariseLog(dir)
		checkpoints := verifyCheckpoints(dir)
		require(haveTerm == term, "the term is %d, want %d", haveTerm, term)
		require(checkpoints+verifyCheckpoints(aside) == 1, "the checkpoint is lost")
		require(checkpoints == 1 || value(d.Strictly()), "the checkpoint is gone, but the replica is not joining")
		if entries == 1 {
			return 0, func(int) { value(d.Quarantine(logstore.Bolt, &raftguard.LostCommitError{})) }
		}
		require(checkpoints == 0, "the log is quarantined, but the checkpoint is not")
		for _, lost := range datadir.LostCommits(dir) {
			entries, _ := summariseLog(lost.Folder)
			if entries == 1 && lost.Reason == (&raftguard.LostCommitError{}).Error() {
				return 1, nil
			}
		}
		panic("the quarantined log or its report is lost")
	}}
}

// summariseLog returns the last index and the term of a directory's log, or zeros if it has none.
func summariseLog(dir string) (last, term uint64) {
	if !exists(dir, datadir.RaftFile) {
		return 0, 0
	}
	log := value(logstore.Read(filepath.Join(dir, datadir.RaftFile)))
	defer log.Close()
	if last = value(log.LastIndex()); last > 0 {
		must(log.GetLog(last, new(raft.Log)))
	}
	return last, raftguard.KnownTerm(raftguard.StrictStable(log))
}

// importScenario imports a checkpoint into the directory that prepare makes, or into a new one.
func importScenario(name string, prepare func(dir string)) scenario {
	return scenario{name: name, steps: 1, prepare: prepare, open: func(dir string) (int, func(int)) {
		if exists(dir, datadir.MetaFile) {
			_, index := openDir(dir).Origin()
			require(index == 1 && verifyCheckpoints(dir) == 1, "the imported checkpoint is lost")
			return 1, nil
		}
		return 0, func(int) {
			_, id := leaderCheckpoint(1)
			config := datadir.ImportConfig{DataDir: dir, ClusterID: cluster, ID: "n1", Members: []string{"n1"}}
			must(datadir.Import(config, filepath.Join("leader-1", datadir.CheckpointsDir, id)))
		}
	}}
}

func mkdirAll(dir string) { must(os.MkdirAll(dir, 0o755)) }

// killImport makes what an import in place leaves if it is killed between its two renames.
func killImport(dir string) {
	mkdirAll(filepath.Join(dir, datadir.CheckpointsDir))
	mkdirAll(filepath.Join(dir, "importing-1"))
	must(os.WriteFile(filepath.Join(dir, "importing-1", datadir.MetaFile), nil, 0o644))
}
