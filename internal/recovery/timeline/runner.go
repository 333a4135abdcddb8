package timeline

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/recovery/archive"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Runner creates Players, which share its compiled modules. All fields but Options are required.
type Runner struct {
	// Scratch is an existing folder for unpacked and written states. The caller removes it.
	Scratch string
	Options replay.Options
	// Unpack verifies a backup, writes it into dir, and returns the checkpoint's folder.
	Unpack func(backup, dir string) (string, error)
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

// Nearest returns the newest valid stored state up to a round, which must be at least t.First.
func (r *Runner) Nearest(t *Timeline, round uint64) (*Start, error) {
	var err error
	for _, s := range slices.Backward(t.starts) {
		if s.Round > round {
			continue
		}
		if err != nil && !r.Skip(err) {
			break
		}
		var loaded *Start
		if loaded, err = r.load(s); err == nil {
			return loaded, nil
		}
	}
	return nil, err
}

// load verifies a stored state, and unpacks it if it is a backup.
func (r *Runner) load(s *Start) (*Start, error) {
	if s.Name == replay.FromEmpty && s.Checkpoint == "" {
		return s, nil
	}
	if s.Checkpoint != "" {
		_, err := snapshot.Verify(s.Checkpoint, fsm.Hashing())
		return s, err
	}
	return r.OpenBase(archive.Base{Path: s.Name, Round: s.Round})
}

// OpenBase is like OpenBackup, but also checks that the file is the one which the archive's writer has stored.
func (r *Runner) OpenBase(base archive.Base) (*Start, error) {
	r.Progress("verifying " + base.Path)
	if err := base.Check(); err != nil {
		return nil, err
	}
	return r.OpenBackup(base.Path)
}

// OpenBackup unpacks a backup into the scratch folder.
func (r *Runner) OpenBackup(path string) (*Start, error) {
	dir, err := os.MkdirTemp(r.Scratch, "")
	if err != nil {
		return nil, err
	}
	checkpoint, err := r.Unpack(path, dir)
	if err != nil {
		return nil, err
	}
	return OpenStart(path, checkpoint)
}

// Save writes a state into the scratch folder.
func (r *Runner) Save(v *fsm.StateView) (*Start, error) {
	r.Progress("writing the state")
	dir, err := os.MkdirTemp(r.Scratch, "")
	if err != nil {
		return nil, err
	}
	checkpoint, err := replay.WriteView(v, dir, v.Head().Index)
	if err != nil {
		return nil, err
	}
	return OpenStart(checkpoint, checkpoint)
}

// Open returns a Player at a stored state. The caller must close it.
func (r *Runner) Open(t *Timeline, s *Start) (_ *Player, err error) {
	if r.engine == nil {
		config := canister.EngineConfig{OptLevel: cmp.Or(r.Options.OptLevel, canister.OptTiered),
			CacheDir: r.Options.ModuleCache}
		if r.engine, err = canister.NewEngine(config); err != nil {
			return nil, err
		}
	}
	m, err := fsm.New(fsm.Config{Engine: r.engine, Tracker: r.Options.Tracker, Workers: r.Options.Workers,
		StatesKept: -1, ProveRestored: true})
	if err != nil {
		return nil, err
	}

	p := &Player{Machine: m, timeline: t, progress: r.Progress}
	if s.Checkpoint == "" {
		return p, nil
	}
	c, err := snapshot.OpenDirLazily(s.Checkpoint)
	if err == nil {
		err = errors.Join(m.RestoreCheckpoint(c), c.Close())
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return p, nil
}

// OpenAt returns a Player at the state after a round. The caller must close it.
func (r *Runner) OpenAt(ctx context.Context, t *Timeline, round uint64) (*Player, error) {
	s, err := r.Nearest(t, round)
	if err != nil {
		return nil, err
	}
	p, err := r.Open(t, s)
	if err != nil {
		return nil, err
	}
	if t.Span != nil {
		p.unpacked = s.Checkpoint
	}
	if err := p.Advance(ctx, round, nil); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}
