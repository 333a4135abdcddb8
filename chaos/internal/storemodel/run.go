package storemodel

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// steps is the number of states in a run.
const steps = 30

// Config configures a run.
type Config struct {
	Seed uint64
	// Dir is an empty folder for the stores.
	Dir string
	// FS is the stores' file system. Nil means snapshot.OS.
	FS snapshot.FS
	// OnStep is called after each step that agrees with the model. An error ends the run.
	OnStep func() error
}

// run is a running Run.
type run struct {
	random           *rand.Rand
	states           []*state // by round
	leader, follower store
}

// store is an open snapshot.Store, which can be opened again.
type store struct {
	*snapshot.Store
	config snapshot.Config
}

// Run generates checkpoints, and returns the first failure or difference from the model.
func Run(ctx context.Context, c Config) (err error) {
	r := &run{random: rand.New(rand.NewPCG(c.Seed, 0x73746f7265))}
	r.states = []*state{{contents: newContents(r.random)}}
	r.leader.config, r.follower.config = r.storeConfig(c, "leader"), r.storeConfig(c, "follower")

	defer func() { err = errors.Join(err, r.leader.close(), r.follower.close()) }()
	if err := errors.Join(r.leader.reopen(), r.follower.reopen()); err != nil {
		return err
	}

	for step := 1; step <= steps; step++ {
		if err := errors.Join(ctx.Err(), r.step()); err != nil {
			return fmt.Errorf("state %d: %w", step, err)
		}
		if err := c.OnStep(); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) storeConfig(c Config, name string) snapshot.Config {
	return snapshot.Config{
		Dir: filepath.Join(c.Dir, name), FS: c.FS, Hashing: fsm.Hashing(), Keep: 1 + r.random.IntN(3),
		VerifyOnOpen: pick(r.random, snapshot.VerifyOnUse, snapshot.VerifyOnUse, snapshot.VerifyIndexes),
		Merge:        snapshot.MergeWhenAsked, MergeOverlays: 2 + r.random.IntN(5),
		MergePercent: pick(r.random, 100, 200, 1000), BatchFiles: r.random.IntN(3),
	}
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func (r *run) newest() *state { return r.states[len(r.states)-1] }

// step writes the next state, and may then corrupt it or pass it to the follower.
func (r *run) step() error {
	r.states = append(r.states, r.newest().next(r.random))
	if err := r.write(&r.leader); err != nil {
		return err
	}

	switch r.random.IntN(8) {
	case 0, 1, 2:
		return r.send()
	case 3:
		return r.write(&r.follower)
	case 4:
		return r.leader.reopen()
	}
	return r.corruptFiles()
}

// write writes the newest state to a store, and merges its files.
func (r *run) write(s *store) error {
	sink, err := r.create(s)
	if err != nil {
		return err
	}

	// The store must ignore changes that are not relative to its previous checkpoint.
	earlier := r.states[max(len(r.states)-pick(r.random, 2, 2, 3), 0)]
	if err := sink.(*snapshot.Sink).WriteState(r.newest().input(earlier)); err != nil {
		return errors.Join(fmt.Errorf("write it: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("publish it: %w", err)
	}

	if _, err := s.Merge(); err != nil {
		return fmt.Errorf("merge its files: %w", err)
	}
	return r.check(s)
}

// create returns a sink for the newest state, whose log index is its round.
func (r *run) create(s *store) (raft.SnapshotSink, error) {
	return s.Create(raft.SnapshotVersionMax, r.newest().round, 1, raft.Configuration{}, 0, nil)
}

// check verifies the store's newest checkpoint, and compares it with the newest state.
func (r *run) check(s *store) error {
	id, err := s.newestID()
	if err != nil {
		return err
	}
	if _, err := snapshot.Verify(filepath.Join(s.config.Dir, id), fsm.Hashing()); err != nil {
		return err
	}

	c, err := s.OpenCheckpoint(id)
	if err != nil {
		return err
	}
	if err := errors.Join(r.newest().compare(c), c.Close()); err != nil {
		return fmt.Errorf("the %s's %s: %w", filepath.Base(s.config.Dir), id, err)
	}
	return nil
}

// corruptFiles flips a bit in a few files of the leader's newest checkpoint, one at a time, and then flips it back.
func (r *run) corruptFiles() error {
	id, err := r.leader.newestID()
	if err != nil {
		return err
	}
	dir := filepath.Join(r.leader.config.Dir, id)
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}

	for range 3 {
		path := filepath.Join(dir, pick(r.random, files...).Name())
		valid, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		corrupt, at := r.flip(valid)
		if err := overwrite(path, corrupt); err != nil {
			return err
		}
		if _, err := snapshot.Verify(dir, fsm.Hashing()); err == nil {
			return fmt.Errorf("%s passes its verification with a flipped bit in byte %d of %s",
				id, at, filepath.Base(path))
		}
		if err := overwrite(path, valid); err != nil {
			return err
		}
	}
	return nil
}

// flip returns a copy of b with one bit flipped, and that bit's byte. It favours both ends, which hold the headers and
// the indexes.
func (r *run) flip(b []byte) (flipped []byte, at int) {
	at = r.random.IntN(min(len(b), pick(r.random, 16, 64, 512, len(b))))
	if r.random.IntN(3) == 0 {
		at = len(b) - 1 - at
	}
	flipped = append(flipped, b...)
	flipped[at] ^= 1 << r.random.IntN(8)
	return flipped, at
}

// overwrite replaces the contents of a file, which may be read-only, in all its hard links.
func overwrite(path string, b []byte) error {
	if err := os.Chmod(path, 0o600); err != nil {
		return err
	}
	return os.WriteFile(path, b, 0o600)
}

func (s *store) newestID() (string, error) {
	metas, err := s.List()
	if err != nil {
		return "", err
	}
	if len(metas) == 0 {
		return "", errors.New("the store lists no checkpoint")
	}
	return metas[0].ID, nil
}

// reopen opens the store, as after a restart.
func (s *store) reopen() (err error) {
	if err := s.close(); err != nil {
		return err
	}
	s.Store, err = snapshot.OpenStore(s.config)
	return err
}

func (s *store) close() error {
	if s.Store == nil {
		return nil
	}
	return s.Close()
}
