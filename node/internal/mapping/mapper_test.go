package mapping

import (
	"bytes"
	"context"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func TestWhichReplicasMap(t *testing.T) {
	for _, tc := range []struct {
		mode, dir string
		voters    int
		above     uint64
	}{
		{"", "data", 3, defaultBytes},
		{"auto", "data", 2, math.MaxUint64},
		{"auto", "", 3, math.MaxUint64},
		{"on", "", 1, 0},
		{"off", "data", 3, math.MaxUint64},
	} {
		above := uint64(math.MaxUint64)
		if m := New(Config{Mode: tc.mode, Dir: tc.dir, Voters: func() int { return tc.voters }}); m != nil {
			above = m.above()
		}
		if above != tc.above {
			t.Errorf("%+v: maps above %d bytes", tc, above)
		}
	}
}

func TestOnlyARealReplicaReadsTheHostsMemory(t *testing.T) {
	for _, dir := range []string{"", "data"} {
		if m := New(Config{Mode: "on", Dir: dir}); (m.policy.memory > 0) != (dir != "") {
			t.Errorf("with the directory %q, the replica has %d bytes", dir, m.policy.memory)
		}
	}
}

// fakeMachine has a quiet state of private memories, and records its mappings.
type fakeMachine struct {
	memories []uint64
	unsaved  uint64
	mapped   []uint64 // the argument above of each mapping
}

func (m *fakeMachine) Footprint(above uint64) (f fsm.Footprint, _ error) {
	for _, size := range m.memories {
		if size > above {
			f.Large += size
		}
	}
	f.Private, f.Unsaved = f.Large, min(m.unsaved, f.Large)
	return f, nil
}

func (m *fakeMachine) MapCheckpoint(_ context.Context, _ *snapshot.Checkpoint, above uint64) (time.Duration, error) {
	m.mapped = append(m.mapped, above)
	return 0, nil
}

func (m *fakeMachine) Latest() fsm.Attestation { return fsm.Attestation{} }

func TestPollsOfAQuietState(t *testing.T) {
	for name, tc := range map[string]struct {
		memories []uint64
		// burst is the number of bytes that are written during the checkpoint.
		burst       uint64
		checkpoints int
		log         string
	}{
		"small memories": {memories: []uint64{96 << 20, 96 << 20}},
		"one is large":   {memories: []uint64{96 << 20, 136 << 20}, checkpoints: 1, log: "state mapped"},
		"a burst": {memories: []uint64{136 << 20}, burst: 64 << 20, checkpoints: 1,
			log: "changed much"},
		"no room for a checkpoint": {memories: []uint64{1 << 60}, log: "MiB free"},
	} {
		dir := t.TempDir()
		store, err := snapshot.OpenStore(snapshot.Config{Dir: dir, Hashing: fsm.Hashing()})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()

		machine := &fakeMachine{memories: tc.memories, unsaved: math.MaxUint64}
		checkpoints := 0
		checkpoint := func() error {
			checkpoints++
			machine.unsaved = tc.burst
			sink, err := store.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil)
			if err != nil {
				return err
			}
			_ = sink.(*snapshot.Sink).WriteState(snapshot.State{}) // Close returns its error
			return sink.Close()
		}
		var log bytes.Buffer
		m := New(Config{Machine: machine, Store: store, Dir: dir, Checkpoint: checkpoint,
			Voters: func() int { return 3 }, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range pollsPerQuiet {
			m.Poll(t.Context())
		}

		if checkpoints != tc.checkpoints || !strings.Contains(log.String(), tc.log) {
			t.Errorf("%s: %d checkpoints, and the log %q", name, checkpoints, &log)
		}
		mapsAll := len(machine.mapped) == 1 && machine.mapped[0] == 0
		if mapsAll != (tc.log == "state mapped") {
			t.Errorf("%s: it has mapped the memories above %v", name, machine.mapped)
		}
	}
}
