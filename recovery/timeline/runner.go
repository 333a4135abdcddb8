package timeline

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Options configures the state machine of a replay. The roots must not depend on them.
type Options struct {
	// Tracker and Workers are as in fsm.Config.
	Tracker memstore.Tracker
	Workers int
	// OptLevel and ModuleCache are as in canister.EngineConfig, but an empty level is canister.OptTiered.
	OptLevel    canister.OptLevel
	ModuleCache string
}

// Runner creates Players, which share its compiled modules. Players need Progress to advance.
type Runner struct {
	// Scratch is the folder for unpacked and written states. The caller removes it.
	Scratch string
	Options Options
	// Rescues is set to rebuild a replica from its own folder, which may be all that is left after a divergence. A root
	// that differs is then no error, and Unpack and Skip are not used.
	Rescues bool
	// Unpack verifies a backup, writes it into dir, and returns the checkpoint's folder.
	Unpack func(backup *io.SectionReader, name, dir string) (string, error)
	// Skip reports whether to go on with an older stored state after an error in a newer one.
	Skip     func(error) bool
	Progress func(step string)

	engine *canister.Engine
}

// Close frees the compiled modules. All Players must be closed.
func (r *Runner) Close() {
	if r.engine != nil {
		r.engine.Close()
	}
}

// nearest returns the newest valid stored state up to a round, which must be at least t.First. corruption has the
// errors of the newer ones.
func (r *Runner) nearest(t *Timeline, round uint64) (_ *Start, corruption, _ error) {
	skip := r.Skip
	if r.Rescues {
		skip = snapshot.IsDamage
	}

	for i, s := range slices.Backward(t.starts) {
		if s.Round > round {
			continue
		}
		if i == 0 && r.Rescues { // nothing can replace it, and the pages that are read are verified then
			return s, corruption, nil
		}
		loaded, err := r.load(s)
		if err == nil || i == 0 || !skip(err) {
			return loaded, corruption, err
		}
		corruption = errors.Join(corruption, err)
	}
	panic(fmt.Sprintf("timeline: round %d is before %v", round, t))
}

// load verifies a stored state, and unpacks it if it is a backup.
func (r *Runner) load(s *Start) (*Start, error) {
	if s.Name == FromEmpty && s.Checkpoint == "" {
		return s, nil
	}
	if s.Checkpoint != "" {
		_, err := snapshot.Verify(s.Checkpoint, fsm.Hashing())
		return s, err
	}
	return r.OpenBase(s.base)
}

// OpenBase unpacks a base into the scratch folder, if it is the file that the archive's writer has stored.
func (r *Runner) OpenBase(base archive.Base) (*Start, error) {
	r.Progress("verifying " + base.Path)
	if err := base.Check(); err != nil {
		return nil, err
	}

	var checkpoint string
	err := base.Read(func(backup *io.SectionReader) (err error) {
		checkpoint, err = r.Unpack(backup, base.Path, filepath.Join(r.Scratch, rand.Text()))
		return err
	})
	if err != nil {
		return nil, err
	}
	return OpenStart(base.Path, checkpoint)
}

// Save writes a state into the scratch folder.
func (r *Runner) Save(v *fsm.StateView) (*Start, error) {
	r.Progress("writing the state")
	checkpoint, err := WriteStore(snapshot.Config{Dir: filepath.Join(r.Scratch, rand.Text())}, v.Head().Index, v.Persist)
	if err != nil {
		return nil, err
	}
	return OpenStart(checkpoint, checkpoint)
}

// WriteStore opens a store, writes a checkpoint into it and closes it. It returns the checkpoint's folder.
func WriteStore(c snapshot.Config, index uint64, persist func(raft.SnapshotSink) error) (string, error) {
	c.Hashing, c.Merge = fsm.Hashing(), snapshot.MergeWhenAsked
	store, err := snapshot.OpenStore(c)
	if err != nil {
		return "", err
	}
	sink, err := store.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		return "", errors.Join(err, store.Close())
	}
	if err := errors.Join(persist(sink), store.Close()); err != nil {
		return "", err
	}
	return filepath.Join(c.Dir, sink.ID()), nil
}

// Open returns a Player at a stored state. The caller must close it. t may be nil if the caller applies the rounds.
func (r *Runner) Open(t *Timeline, s *Start) (_ *Player, err error) {
	if r.engine == nil {
		if r.engine, err = NewEngine(r.Options); err != nil {
			return nil, err
		}
	}
	m, err := fsm.New(fsm.Config{Engine: r.engine, Tracker: r.Options.Tracker, Workers: r.Options.Workers,
		StatesKept: -1, ProveRestored: !r.Rescues})
	if err != nil {
		return nil, err
	}

	if err := Restore(m.RestoreCheckpoint, snapshot.OS{}, s.Checkpoint); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return &Player{Machine: m, timeline: t, progress: r.Progress}, nil
}

// openNearest is like Open for a result of nearest. If that is an unpacked base, the Player removes it.
func (r *Runner) openNearest(t *Timeline, s *Start) (*Player, error) {
	p, err := r.Open(t, s)
	if err == nil && t.Span != nil {
		p.unpacked = s.Checkpoint
	}
	return p, err
}

// NewEngine returns the engine for a replay.
func NewEngine(o Options) (*canister.Engine, error) {
	return canister.NewEngine(canister.EngineConfig{OptLevel: cmp.Or(o.OptLevel, canister.OptTiered),
		CacheDir: o.ModuleCache})
}

// Restore passes a checkpoint to a new machine's restore. "" is the empty state.
func Restore(restore func(*snapshot.Checkpoint) error, files snapshot.FS, checkpoint string) error {
	if checkpoint == "" {
		return nil
	}
	c, err := snapshot.OpenDirLazilyIn(files, checkpoint)
	if err == nil {
		err = errors.Join(restore(c), c.Close())
	}
	if err != nil {
		return fmt.Errorf("begin from checkpoint %s: %w", checkpoint, err)
	}
	return nil
}

// OpenAt returns a Player at the state after a round. The caller must close it.
func (r *Runner) OpenAt(ctx context.Context, t *Timeline, round uint64) (*Player, error) {
	s, _, err := r.nearest(t, round)
	if err != nil {
		return nil, err
	}
	p, err := r.openNearest(t, s)
	if err != nil {
		return nil, err
	}
	if err := p.Advance(ctx, round, nil); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}
