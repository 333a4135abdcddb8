package replay

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// WriteCheckpoint writes the machine's latest state to a new checkpoint store in dir, at the given log index, and
// returns the checkpoint's directory.
func WriteCheckpoint(m Machine, dir string, index uint64) (string, error) {
	return writeBehind(m, "", dir, index)
}

// writeBehind is like WriteCheckpoint for a machine that was restored from a checkpoint. The parameter before is that
// checkpoint's directory, or "" for none. It writes only the changes and refers to the older files for the rest.
func writeBehind(m Machine, before, dir string, index uint64) (string, error) {
	var corrupted error
	config := snapshot.Config{Dir: dir, OnDamage: func(_ string, err error) { corrupted = err }}
	if before != "" {
		files := snapshot.References{}
		if err := files.Refer(before, dir); err != nil {
			return "", err
		}
		config.FS = files
	}
	captured, err := m.Snapshot()
	if err != nil {
		return "", err
	}
	defer captured.Release()
	path, err := timeline.WriteStore(config, index, captured.Persist)
	if corrupted != nil { // nothing was shared, so the full state was written
		err = errors.Join(fmt.Errorf("build on checkpoint %s: %w", before, corrupted), err)
	}
	return path, err
}

// WriteView writes a state view to a new checkpoint store in dir, at the given log index, and returns the checkpoint's
// directory.
func WriteView(v *fsm.StateView, dir string, index uint64) (string, error) {
	return timeline.WriteStore(snapshot.Config{Dir: dir}, index, v.Persist)
}

// pageHash returns the hash of a page in the machine's newest state, or the zero hash if the page is zero or out of
// range.
func pageHash(m Machine, memory string, page uint64) (hash pagetrie.Hash, err error) {
	captured, err := m.Snapshot()
	if err != nil {
		return hash, err
	}
	defer captured.Release()
	return hash, captured.Persist(&stateReader{read: func(s snapshot.State) {
		for _, mem := range s.Memories {
			if mem.Name != memory {
				continue
			}
			for key, p := range mem.Pages {
				if key >= page {
					if key == page {
						hash = p.Hash
					}
					return
				}
			}
		}
	}})
}

// stateReader is a snapshot sink that inspects the state instead of writing it.
type stateReader struct{ read func(snapshot.State) }

var _ raft.SnapshotSink = (*stateReader)(nil)

// WriteState passes the machine's state to r.read.
func (r *stateReader) WriteState(s snapshot.State) error {
	r.read(s)
	return nil
}

// ID implements raft.SnapshotSink.
func (r *stateReader) ID() string { return "a look at the state" }

// Write implements raft.SnapshotSink. It is unused, since the state arrives through WriteState.
func (r *stateReader) Write([]byte) (int, error) {
	return 0, errors.New("a look at the state takes no bytes")
}

// Close implements raft.SnapshotSink.
func (r *stateReader) Close() error { return nil }

// Cancel implements raft.SnapshotSink.
func (r *stateReader) Cancel() error { return nil }
