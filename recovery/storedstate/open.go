package storedstate

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Open is like Find, but its checkpoint is always verified, and shares no file with the source. It lies in a new
// subfolder of Options.Scratch. After an error, nothing is left there.
func Open(ctx context.Context, source string, o Options) (_ *State, err error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if o.Scratch, err = filepath.Abs(o.Scratch); err != nil {
		return nil, err
	}
	if o.Scratch, err = os.MkdirTemp(o.Scratch, "state-"); err != nil {
		return nil, err
	}
	s := &State{Source: pathOf(source)}
	if s.Found, err = Find(ctx, source, o); err == nil {
		err = s.detach(ctx, o)
	}
	if err == nil {
		err = s.describe()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(o.Scratch))
	}
	return s, nil
}

// detach verifies the checkpoint, and copies it to the scratch folder if it is one of the source's.
func (s *State) detach(ctx context.Context, o Options) error {
	s.Voters = s.voters
	if s.unpacked {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.replica != "" {
		s.Voters = loggedVoters(s.replica)
	}
	if s.LogRounds == 0 {
		return s.copy(o)
	}
	if s.Voters == 0 && s.From != s.replica { // a checkpoint that was made from a log records no members
		m, err := replicadir.ReadManifest(s.From)
		if err != nil {
			return err
		}
		s.Voters = voters(m.Configuration)
	}
	o.Progress("verifying the state")
	_, err := snapshot.Verify(s.Checkpoint, fsm.Hashing())
	return err
}

// loggedVoters returns the number of voters in the last configuration in a replica's log, or 0 if none can be read.
func loggedVoters(replica string) int {
	f, err := replicadir.Open(replica)
	if err != nil {
		return 0
	}
	defer f.Close()
	last, _ := f.Log.LastIndex() // 0 after an error
	var entry raft.Log
	for index := last; index > 0 && f.Log.GetLog(index, &entry) == nil; index-- {
		if entry.Type == raft.LogConfiguration {
			return voters(raft.DecodeConfiguration(entry.Data))
		}
	}
	return 0
}

func (s *State) copy(o Options) error {
	defer WatchWrites(o.Scratch, "verifying and copying "+s.Checkpoint, o.Progress)()
	c, err := replicadir.ReadManifest(s.Checkpoint)
	if err != nil {
		return err
	}
	at := raft.SnapshotMeta{Index: c.Index, Term: c.Term, Configuration: c.Configuration,
		ConfigurationIndex: c.ConfigurationIndex}
	config := snapshot.Config{Dir: o.Scratch, Cluster: c.Cluster, Hashing: fsm.Hashing(), Merge: snapshot.MergeWhenAsked}
	store, err := snapshot.OpenStore(config)
	if err != nil {
		return err
	}
	id, err := store.Import(s.Checkpoint, at)
	s.Checkpoint = filepath.Join(o.Scratch, id)
	return errors.Join(err, store.Close())
}
