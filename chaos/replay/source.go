package replay

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// source holds the inputs of a replay's machines: the log, the checkpoints and the engines.
type source struct {
	cfg *Config
	// first and last index of the log; 0 if it is empty
	first, last uint64
	checkpoints []*checkpointInfo

	// engine runs the machine under test, and plain the reference machine. Each is nil until it is needed.
	engine, plain *canister.Engine
	plainly       string // description of the reference machine, for a Finding
}

// checkpointInfo describes one of the configured checkpoints, or the reason why it is unusable.
type checkpointInfo struct {
	snapshot.Manifest
	path string
	err  error
}

// start is the state from which a machine begins to replay.
type start struct {
	name  string
	path  string // of a checkpoint; "" is the empty state
	index uint64
	// kept is set for a checkpoint that the search wrote. It holds only changes, and refers to the files of the
	// checkpoint that the replay started from.
	kept bool
}

// open opens the start's checkpoint; everything but the pages is verified.
func (s start) open() (*snapshot.Checkpoint, error) { return snapshot.OpenDirIn(s.files(), s.path) }

// openLazily opens the start's checkpoint, verifying data only as it is read.
func (s start) openLazily() (*snapshot.Checkpoint, error) {
	return snapshot.OpenDirLazilyIn(s.files(), s.path)
}

func (s start) files() snapshot.FS {
	if s.kept {
		return snapshot.References{}
	}
	return snapshot.OS{}
}

func openSource(c *Config) (*source, error) {
	s := &source{cfg: c}
	var err error
	if s.first, s.last, err = replicadir.Ends(c.Log); err != nil {
		return nil, fmt.Errorf("find the ends of the log: %w", err)
	}
	for _, path := range c.Checkpoints {
		info := &checkpointInfo{path: path}
		info.Manifest, info.err = replicadir.ReadManifest(path)
		s.checkpoints = append(s.checkpoints, info)
	}
	slices.SortStableFunc(s.checkpoints, func(a, b *checkpointInfo) int { return int(a.Index) - int(b.Index) })
	return s, nil
}

func (s *source) close() {
	for _, e := range []*canister.Engine{s.engine, s.plain} {
		if e != nil {
			e.Close()
		}
	}
}

// choose finds the start that Config.From names.
func (s *source) choose(from string) (start, error) {
	empty := start{name: FromEmpty}
	switch {
	case from == FromEmpty && s.first > 1:
		return start{}, fmt.Errorf("%w: it begins at entry %d; begin from a checkpoint", ErrStart, s.first)
	case from == FromEmpty || from == "" && s.first <= 1:
		return empty, nil
	case from != "":
		return s.chooseCheckpoint(from)
	}
	for _, c := range s.checkpoints {
		if c.err == nil && s.reaches(c.Index) {
			return start{name: c.path, path: c.path, index: c.Index}, nil
		}
	}
	return start{}, fmt.Errorf("%w: it begins at entry %d, and no readable checkpoint reaches it; name one", ErrStart, s.first)
}

func (s *source) chooseCheckpoint(path string) (start, error) {
	for _, c := range s.checkpoints { // by name
		if filepath.Base(c.path) == path {
			path = c.path
		}
	}
	if info, err := os.Stat(filepath.Join(path, layout.ManifestFile)); err != nil || !info.Mode().IsRegular() {
		return start{}, fmt.Errorf("%w: %q is not a checkpoint: %s", ErrStart, path, s.checkpointNames())
	}
	c, err := replicadir.ReadManifest(path)
	if err != nil {
		return start{}, fmt.Errorf("begin from checkpoint %s: %w", path, err)
	}
	out := start{name: path, path: path, index: c.Index}
	if !s.reaches(out.index) {
		return start{}, fmt.Errorf("%w: checkpoint %s is of entry %d, the log holds %d to %d", ErrStart, path, out.index, s.first, s.last)
	}
	return out, nil
}

// checkpointNames returns a hint that lists the valid values of Config.From.
func (s *source) checkpointNames() string {
	names := "name a checkpoint's folder, or \"empty\""
	for i, c := range s.checkpoints {
		if i == 0 {
			names += "; here are"
		}
		names += " " + filepath.Base(c.path)
	}
	return names
}

// reaches reports whether the log continues without a gap after an index.
func (s *source) reaches(index uint64) bool {
	return s.first != 0 && s.first <= index+1 && index <= s.last
}

// round returns the round in a log entry, or nil if the entry is not a round.
func (s *source) round(index uint64) (*fsm.Round, error) {
	round, err := replicadir.ReadRound(s.cfg.Log, index)
	if err != nil {
		return nil, timeline.NewEntryError(index, err)
	}
	return round, nil
}

// subject creates the machine under test.
func (s *source) subject(at start) (Machine, error) {
	if s.cfg.Open != nil {
		return at.restore(s.cfg.Open())
	}
	if s.engine == nil {
		var err error
		if s.engine, err = timeline.NewEngine(s.cfg.Options); err != nil {
			return nil, err
		}
	}
	return at.restore(fsm.New(fsm.Config{Engine: s.engine, Tracker: s.cfg.Options.Tracker,
		Workers: s.cfg.Options.Workers, RootsKept: rootsKept}))
}

// reference creates the reference state machine, which uses one worker, unoptimised code and memstore.TrackerCompare.
// That tracker would take seconds per message on a large state. There, the reference uses unlike(Options.Tracker)
// instead.
func (s *source) reference(at start) (Machine, error) {
	if s.plain == nil {
		var err error
		plain := Options{OptLevel: canister.OptNone, ModuleCache: s.cfg.Options.ModuleCache}
		if s.plain, err = timeline.NewEngine(plain); err != nil {
			return nil, err
		}
	}
	large, err := isLarge(at)
	if err != nil {
		return nil, err
	}
	tracker := memstore.TrackerCompare
	if large {
		tracker = unlike(s.cfg.Options.Tracker)
	}
	s.plainly = fmt.Sprintf("a plain machine (tracker %s, one worker, no optimisation)", tracker)
	return at.restore(fsm.New(fsm.Config{Engine: s.plain, Tracker: tracker, Workers: 1, RootsKept: rootsKept}))
}

// comparedPages is the largest state, in pages (32 MiB), for which the reference machine uses the compare tracker,
// which compares all memory after every message.
const comparedPages = 8192

// isLarge reports whether the start state has more than comparedPages pages.
func isLarge(at start) (bool, error) {
	if at.path == "" {
		return false, nil
	}
	c, err := at.openLazily()
	if err != nil {
		return false, err
	}
	pages := uint64(0)
	for _, m := range c.Memories {
		pages += m.Size
	}
	return pages > comparedPages, c.Close()
}

// unlike returns a tracker with a different mechanism than t: one that reads the kernel's page tables if t uses
// signals, and otherwise one that uses signals.
func unlike(t memstore.Tracker) memstore.Tracker {
	switch t {
	case memstore.TrackerNaive, memstore.TrackerPrefetch, memstore.TrackerWholePage:
		return memstore.TrackerCow
	}
	return memstore.TrackerWholePage
}

// rootsKept is fsm.Config.RootsKept for the machines of a replay. It can be small, because the replay keeps the roots
// itself.
const rootsKept = 16

// restore takes the results of a constructor, and restores its machine to s. It closes the machine on error.
func (s start) restore(m Machine, err error) (Machine, error) {
	if err != nil {
		return nil, fmt.Errorf("open state machine: %w", err)
	}
	if err := timeline.Restore(m.RestoreCheckpoint, s.files(), s.path); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return m, nil
}
