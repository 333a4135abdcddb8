package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// EvidenceFormat is the version of report.json.
const EvidenceFormat = 1

// Evidence is the content of report.json, which a replica writes when its root for a round differs from the one that
// the leader recorded (attested) in the log. The checkpoints and the log are left unchanged.
type Evidence struct {
	Format  int    `json:"format"`
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	// Round is the first compared round whose roots differ. FoundAt is the later round that carried the leader's root
	// for it.
	Round   uint64 `json:"round"`
	FoundAt uint64 `json:"found_at"`
	// Own is this replica's root after Round, and Attested is the leader's.
	Own      string    `json:"own"`
	Attested string    `json:"attested"`
	Found    time.Time `json:"found"`
	Term     uint64    `json:"term"`
	// Roots are this replica's roots of the rounds around Round.
	Roots []wire.RootReport `json:"roots"`
	// Tracker, OptLevel and Versions record the replica's settings and build, which may have caused the difference.
	Tracker  string            `json:"tracker"`
	OptLevel string            `json:"opt_level"`
	Versions map[string]string `json:"versions"`
	// Checkpoints describes the checkpoints; CheckpointDir and Log are paths.
	Checkpoints   wire.CheckpointStatus `json:"checkpoints"`
	CheckpointDir string                `json:"checkpoint_dir"`
	Log           string                `json:"log"`
}

// KeepEvidence writes the report and returns its directory.
func (d *Dir) KeepEvidence(e *Evidence) (string, error) {
	folder := d.File(EvidenceDir, fmt.Sprintf("round-%d", e.Round))
	if err := mkdirSynced(folder); err != nil {
		return folder, err
	}
	text, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		return folder, err
	}
	return folder, WriteFileSynced(filepath.Join(folder, "report.json"), append(text, '\n'))
}

// KnownDivergenceError reports that a data folder holds evidence of an earlier divergence. Its state cannot be trusted,
// so the replica does not start.
type KnownDivergenceError struct {
	*fsm.DivergedError
	// Report is the path of the evidence.
	Report string
}

func (e *KnownDivergenceError) Error() string {
	return fmt.Sprintf("%s; the evidence is in %s: run cluster status, since the leader may be the wrong one; "+
		"if it says to replace this replica, move the data folder away and start with an empty one",
		e.DivergedError.Error(), e.Report)
}

// Unwrap returns the *fsm.DivergedError.
func (e *KnownDivergenceError) Unwrap() error { return e.DivergedError }

// FindEvidence returns an earlier divergence, or nil.
func (d *Dir) FindEvidence() (*KnownDivergenceError, error) {
	folders, err := os.ReadDir(d.File(EvidenceDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look for evidence: %w", err)
	}
	for _, f := range folders {
		path := d.File(EvidenceDir, f.Name(), "report.json")
		text, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read evidence: %w", err)
		}
		found, err := readEvidence(text)
		if err != nil {
			return nil, fmt.Errorf("read evidence %s: %w", path, err)
		}
		return &KnownDivergenceError{DivergedError: found, Report: path}, nil
	}
	return nil, nil
}

func readEvidence(text []byte) (*fsm.DivergedError, error) {
	var e Evidence
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, err
	}
	own, err := pagetrie.ParseHash(e.Own)
	if err != nil {
		return nil, err
	}
	attested, err := pagetrie.ParseHash(e.Attested)
	if err != nil {
		return nil, err
	}
	return &fsm.DivergedError{
		Round: fsm.RoundNumber(e.Round), Own: own, Attested: attested, FoundAt: fsm.RoundNumber(e.FoundAt),
	}, nil
}
