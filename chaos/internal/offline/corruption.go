package offline

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// edgeBytes covers the header or footer of every file of a checkpoint, and the header of a stream.
const edgeBytes = 48

// corrupt returns a corrupted copy of data, which must not be empty, and describes the change. It mostly hits the first
// and last bytes: they hold magic numbers, versions and lengths, which an offset that is chosen uniformly would miss.
func (o *operator) corrupt(data []byte) (corrupted []byte, what string) {
	at := o.random.IntN(min(len(data), edgeBytes))
	switch o.random.IntN(3) {
	case 0:
		at = len(data) - 1 - at
	case 1:
		at = o.random.IntN(min(len(data), edgeBytes<<o.random.IntN(20)))
	}
	if o.random.IntN(4) == 0 {
		return data[:at], fmt.Sprintf("cut off at byte %d of %d", at, len(data))
	}
	corrupted = bytes.Clone(data)
	corrupted[at] ^= 1 << o.random.IntN(8)
	return corrupted, fmt.Sprintf("with a flipped bit in byte %d of %d", at, len(data))
}

// withFile replaces the contents of the file at path with edit(contents), calls use(), and restores the file. If edit
// returns nil, the file is removed for that time.
func withFile(path string, edit func([]byte) []byte, use func() error) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if edited := edit(bytes.Clone(data)); edited == nil {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, edited, 0o600)
	}
	if err == nil {
		err = use()
	}
	return errors.Join(err, os.WriteFile(path, data, 0o600))
}

// corruptCheckpoint corrupts the files of a checkpoint one at a time. "cluster verify" must find each corruption, and
// so must a replica, which opens a checkpoint lazily and scrubs it afterwards.
func (o *operator) corruptCheckpoint(c *replicaCopy) error {
	sizes, total, err := fileSizes(c.checkpoint)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(sizes))
	for range trials(total) {
		// There may be many page files, but there is only one manifest.
		name, what := []string{layout.ManifestFile, names[o.random.IntN(len(names))]}[min(o.random.IntN(4), 1)], ""
		edit := func(data []byte) []byte { data, what = o.corrupt(data); return data }
		if err := withFile(filepath.Join(c.checkpoint, name), edit, func() error {
			_, err := o.verify(c.checkpoint)
			return errors.Join(foundBy("verify", err), foundBy("a scrub", o.scrub(c.checkpoint)))
		}); err != nil {
			return fmt.Errorf("%s %s: %w", name, what, err)
		}
	}
	return nil
}

// foundBy returns an error unless err, the named tool's result for a corrupted file, reports corruption. An unsupported
// version counts too, since a corrupt version number can look like that of a newer release.
func foundBy(tool string, err error) error {
	switch {
	case err == nil:
		return fmt.Errorf("%s accepts it", tool)
	case snapshot.IsDamage(err), snapshot.IsOtherVersion(err):
		return nil
	}
	return fmt.Errorf("%s does not report it as corrupt: %w", tool, err)
}

// scrub verifies a checkpoint with the same steps as a replica that starts from it.
func scrub(dir string) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	c, err := snapshot.OpenDirLazily(dir)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, m := range c.Memories {
		if err := m.Check(fsm.Hashing()); err != nil {
			return err
		}
		for _, l := range m.Layers {
			if err := m.Prove(l, fsm.Hashing(), func() bool { return false }); err != nil {
				return err
			}
		}
	}
	return c.ProveTrees()
}

// restoreStream turns a checkpoint into a backup. The backup must unpack to the same state. A corrupted backup must
// never yield another state, and must leave no checkpoint if it is refused.
func (o *operator) restoreStream(c *replicaCopy) error {
	stream, err := o.readStream(c.checkpoint)
	if err != nil {
		return err
	}
	dir := filepath.Join(o.Scratch, "unpacked")
	for trial := range 1 + trials(4*int64(len(stream))) { // unpacking writes and syncs
		data, what := stream, "intact"
		if trial > 0 {
			data, what = o.corrupt(stream)
		}
		unpacked, err := o.unpack(data, dir)
		if err == nil {
			err = o.sameState(unpacked, c.original)
		} else if trial > 0 {
			err = noCheckpointIn(dir)
		}
		if err := errors.Join(err, os.RemoveAll(dir)); err != nil {
			return fmt.Errorf("the backup, %s: %w", what, err)
		}
	}
	return nil
}

func noCheckpointIn(dir string) error {
	left, err := replay.ListCheckpoints(dir)
	if len(left) > 0 {
		return fmt.Errorf("it is refused, but leaves %s", filepath.Base(left[0]))
	}
	return err
}

func (o *operator) readStream(checkpoint string) ([]byte, error) {
	store, err := snapshot.OpenStore(snapshot.Config{Dir: filepath.Dir(checkpoint), Cluster: o.Cluster,
		Hashing: fsm.Hashing(), Merge: snapshot.MergeWhenAsked})
	if err != nil {
		return nil, err
	}
	defer store.Close()
	meta, from, err := store.Open(filepath.Base(checkpoint))
	if err != nil {
		return nil, err
	}
	defer from.Close()
	var stream bytes.Buffer
	stream.Grow(int(meta.Size) + bytes.MinRead)
	n, err := io.Copy(&stream, from)
	if err == nil && n != meta.Size {
		err = fmt.Errorf("the backup has %d bytes, but announces %d", n, meta.Size)
	}
	return stream.Bytes(), err
}

func unpack(stream []byte, dir string) (string, error) {
	return snapshot.Unpack(bytes.NewReader(stream), dir, fsm.Hashing())
}
