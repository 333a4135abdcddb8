package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Sink is a checkpoint being written to a Store, either by WriteState from the local state or by Write from a stream
// that a peer sends. It is invisible until Close publishes it, and is removed after Cancel or an error. A Sink is used
// by one goroutine at a time; Close and Cancel may be called more than once.
type Sink struct {
	store *Store
	name  layout.Checkpoint
	temp  string // path of the temporary folder being written

	raft  Manifest // the manifest fields that raft supplied: index, term, configuration
	spare uint64   // how many more unchanged pages may be rewritten; see sparePages

	unsynced unsynced
	surveyed surveyed                    // cached indexes of the page files linked from the previous checkpoint
	bases    map[pagetrie.Hash]FileEntry // base files written so far, by memory root, for equal memories to share
	linked   map[string]bool             // names of the files already linked or copied from the previous checkpoint

	mu       sync.Mutex
	receiver *receiver // parses the stream; set by the first Write
	written  bool      // the folder is complete: written by WriteState, a merge, an import or a transfer
	merged   bool      // Close must not start a background merge
	optional bool      // see State.Optional
	failed   error     // first error; Close returns it
	stranded bool      // the folder has its final name but is not published, so that name stays taken
	done     bool
	result   error // what Close returns once the sink is closed or cancelled
}

var _ raft.SnapshotSink = (*Sink)(nil)

// Create begins a checkpoint. The transport is not used. It implements raft.SnapshotStore; the sink is a *Sink.
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("create checkpoint: raft snapshot version %d is not supported", version)
	}
	return s.newSink(Manifest{Index: index, Term: term, Configuration: configuration.Clone(), ConfigurationIndex: configurationIndex})
}

func (s *Store) newSink(r Manifest) (*Sink, error) {
	r.Cluster = s.config.Cluster
	s.mu.Lock()
	n := s.freeNameLocked(r.Index, r.Term)
	s.taken[n.String()] = true
	s.mu.Unlock()

	k := &Sink{store: s, name: n, temp: join(s.config.Dir, layout.TempPrefix+n.String()), raft: r, spare: sparePages,
		bases: map[pagetrie.Hash]FileEntry{}, linked: map[string]bool{}, surveyed: surveyed{}}
	err := s.fs.Mkdir(k.temp)
	if errors.Is(err, fs.ErrExist) { // an earlier sink of this name could not remove its folder
		if err = removeAll(s.fs, k.temp); err == nil {
			err = s.fs.Mkdir(k.temp)
		}
	}
	if err != nil {
		s.release(k)
		return nil, fmt.Errorf("create checkpoint %s: %w", n, err)
	}
	return k, nil
}

// freeNameLocked returns an unused name for the index and term. It sorts after existing names with that index and term.
func (s *Store) freeNameLocked(index, term uint64) layout.Checkpoint {
	n := layout.Checkpoint{Index: index, Term: term}
	follow := func(id string) {
		if o, _ := layout.ParseCheckpoint(id); o.Index == index && o.Term == term {
			n.Sequence = max(n.Sequence, o.Sequence+1)
		}
	}
	for id := range s.taken {
		follow(id)
	}
	for id := range s.published {
		follow(id)
	}
	return n
}

func (s *Store) release(k *Sink) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !k.stranded {
		delete(s.taken, k.name.String())
	}
}

// ID returns the identifier that the checkpoint has once it is published. It implements raft.SnapshotSink.
func (k *Sink) ID() string { return k.name.String() }

// WriteState writes the whole checkpoint from the local state. It reads st concurrently with rounds; st must not
// change. Close is still needed.
func (k *Sink) WriteState(st State) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.usable(); err != nil {
		return err
	}
	if k.written || k.receiver != nil {
		return k.fail(errors.New("the sink has been written to before"))
	}

	if _, err := inBackground(func() (struct{}, error) { return struct{}{}, k.writeState(st) }); err != nil {
		return k.fail(err)
	}
	k.written = true
	return nil
}

// Write takes the next bytes of a checkpoint stream, as produced by a Reader, and verifies them as it goes. It
// implements raft.SnapshotSink.
func (k *Sink) Write(p []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := k.usable(); err != nil {
		return 0, err
	}
	if k.written {
		return 0, k.fail(errors.New("the sink has been written to before"))
	}

	if k.receiver == nil {
		k.receiver = newReceiver(k)
	}
	if err := k.receiver.write(p); err != nil {
		return 0, k.fail(err)
	}
	return len(p), nil
}

func (k *Sink) usable() error {
	if k.done {
		return fmt.Errorf("checkpoint %s: %w", k.name, ErrClosed)
	}
	return k.failed
}

func (k *Sink) fail(err error) error {
	k.failed = fmt.Errorf("write checkpoint %s: %w", k.name, err)
	return k.failed
}

// Close publishes the checkpoint if it is complete and valid, and removes it otherwise. It also returns an error if the
// checkpoint was published but obsolete files could not be removed. Later calls return what the
// first returned. It implements raft.SnapshotSink.
func (k *Sink) Close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.done {
		return k.result
	}

	// The folder must be durable before publish gives it a checkpoint's name.
	if k.failed == nil {
		if err := k.complete(); err != nil {
			_ = k.fail(err)
		}
	}
	if k.failed == nil {
		if err := k.store.publish(k); err != nil {
			_ = k.fail(err)
		}
	}

	k.result = k.failed
	_ = k.finish(k.failed != nil) // if removal fails, OpenStore deletes the temporary folder later

	mayNeedMerge := k.written && !k.merged
	if k.result == nil && mayNeedMerge {
		k.store.mergeInBackground()
	}
	return k.result
}

// complete checks that the checkpoint has been written in full, finishes a received stream, and syncs the folder.
func (k *Sink) complete() error {
	switch {
	case k.receiver != nil:
		if err := k.receiver.finish(); err != nil {
			return err
		}
	case !k.written:
		return errors.New("nothing was written")
	}
	if err := k.store.fs.SyncDir(k.temp); err != nil {
		return fmt.Errorf("sync folder: %w", err)
	}
	return nil
}

// Cancel removes the checkpoint unless it is published already. It implements raft.SnapshotSink.
func (k *Sink) Cancel() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.done {
		return nil
	}
	k.result = fmt.Errorf("checkpoint %s was cancelled: %w", k.name, ErrClosed)
	return k.finish(true)
}

// finish marks the sink as done, closes its files and releases its name. If remove is set, it deletes the temporary
// folder.
func (k *Sink) finish(remove bool) error {
	k.done = true
	k.unsynced.drop()
	if k.receiver != nil {
		k.receiver.close()
	}
	var err error
	if remove {
		err = removeAll(k.store.fs, k.temp)
	}
	k.store.release(k)
	return err
}

// publish gives a complete, synced folder its final name and makes the name durable.
func (s *Store) publish(k *Sink) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err := s.markLocked(k); err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	final := join(s.config.Dir, k.name.String())
	if err := s.fs.Rename(k.temp, final); err != nil {
		return fmt.Errorf("publish: %w", err)
	}
	err := s.fs.SyncDir(s.config.Dir)
	var c *Checkpoint
	if err == nil {
		c, err = s.openFolder(k.name, surveyLazily)
	}
	if err != nil {
		// The rename is visible but may not be durable. Undo it so that no checkpoint builds on this one.
		undo := s.fs.Rename(final, k.temp)
		k.stranded = undo != nil
		return errors.Join(fmt.Errorf("publish: %w", err), undo)
	}
	defer c.Close()

	// Older checkpoints are removed only now that this one is durable.
	s.published[k.name.String()] = newPublished(k.name, c)
	return errors.Join(s.retainLocked(), s.dropLogsLocked(k.name.Index))
}
