package archivetest

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/snapshot"
	"github.com/lockstep-raft/lockstep/testdata"
)

// At returns the time of a round, unless a test has changed the clock: a round takes a minute.
func At(round float64) time.Time {
	return time.Date(2026, 1, 2, 14, 0, 0, 0, time.UTC).Add(time.Duration(round * float64(time.Minute)))
}

// Must ends the test after an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Cluster is a state machine with its log.
type Cluster struct {
	*fsm.Machine
	// Log has round n at position n-1. Its log indexes have holes, as after elections.
	Log []archive.Record
	// Now is the clock of the archive's writer. The leader's is ahead of it by Skew.
	Now  time.Time
	Skew time.Duration
	// IsLive sets Now to the real time for each round.
	IsLive bool
	// AttestsNothing leaves the attestation out of new rounds.
	AttestsNothing bool

	t testing.TB
}

// New returns a cluster after round 2, which installs the canister kv.
func New(t testing.TB, identity byte) *Cluster {
	engine, err := canister.NewEngine(canister.EngineConfig{OptLevel: canister.OptBaseline,
		CacheDir: testcache.Modules()})
	Must(t, err)
	m, err := fsm.New(fsm.Config{Engine: engine})
	Must(t, err)
	t.Cleanup(func() {
		Must(t, m.Close())
		engine.Close()
	})

	c := &Cluster{Machine: m, Now: At(0), t: t}
	kv, _, err := testdata.Canister("kv")
	Must(t, err)
	c.Round(fsm.Charter{Cluster: fsm.ClusterIdentity{identity}, Rules: fsm.Rules8}.Message())
	c.Round(fsm.Message{Kind: fsm.KindInstall, Canister: "kv", Module: kv})
	return c
}

// Round applies and logs a round.
func (c *Cluster) Round(messages ...fsm.Message) {
	c.Now = c.Now.Add(time.Minute)
	if c.IsLive {
		c.Now = time.Now()
	}
	round := &fsm.Round{Time: c.Now.Add(c.Skew).UnixNano(), Messages: messages}
	if !c.AttestsNothing {
		round.Attested = c.Latest()
	}
	data, err := round.Encode()
	Must(c.t, err)

	number := uint64(len(c.Log) + 1)
	_, err = c.ApplyRound(2*number, round)
	Must(c.t, err)
	c.Log = append(c.Log, archive.Record{Round: number, Index: 2 * number, Stamp: round.Time, Data: data})
}

// RunTo applies rounds that each put their own number, up to a given one.
func (c *Cluster) RunTo(last int) {
	for n := len(c.Log) + 1; n <= last; n++ {
		c.Round(fsm.Message{Kind: fsm.KindUpdate, Canister: "kv", Method: "put", Arg: fmt.Appendf(nil, "k=%d", n)})
	}
}

// Mark returns the present position.
func (c *Cluster) Mark() archive.Mark {
	s := c.Status()
	return archive.Mark{Identity: s.Cluster, Round: uint64(s.Round), Index: s.Index, Root: s.Root,
		Stamp: c.Log[len(c.Log)-1].Stamp, Time: c.Now.UnixNano(), Voters: 5}
}

// Backup returns a backup of the present state.
func (c *Cluster) Backup() []byte {
	store, err := snapshot.OpenStore(snapshot.Config{Dir: c.t.TempDir(), Hashing: fsm.Hashing()})
	Must(c.t, err)
	defer store.Close()
	captured, err := c.Snapshot()
	Must(c.t, err)
	defer captured.Release()

	sink, err := store.Create(raft.SnapshotVersionMax, c.Status().Index, 1, raft.Configuration{}, 1, nil)
	Must(c.t, err)
	Must(c.t, captured.Persist(sink))
	_, stream, err := store.Open(sink.ID())
	Must(c.t, err)
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	Must(c.t, err)
	return backup
}

// OpenWriter opens an archive until the test ends.
func OpenWriter(t testing.TB, dir string) *archive.Writer {
	w, err := archive.OpenWriter(dir)
	Must(t, err)
	t.Cleanup(func() { _ = w.Close() }) // the test may have closed it
	return w
}

// Begin starts a history with a base.
func (c *Cluster) Begin(w *archive.Writer) {
	Must(c.t, w.Begin(c.Mark()))
	c.AddBase(w)
}

// AddBase archives the new rounds and a base, whose path it returns.
func (c *Cluster) AddBase(w *archive.Writer) string {
	c.Archive(w, 0)
	received, err := w.Receive(bytes.NewReader(c.Backup()))
	Must(c.t, err)
	path, err := w.AddBase(received)
	Must(c.t, err)
	return path
}

// Archive calls RunTo, and archives the new rounds with one mark.
func (c *Cluster) Archive(w *archive.Writer, last int) {
	c.RunTo(last)
	Must(c.t, c.Append(w, c.Mark()))
}

// Append archives the new rounds with the given mark.
func (c *Cluster) Append(w *archive.Writer, mark archive.Mark) error {
	_, last := w.History()
	return w.Append(mark, func(add func(archive.Record) error) error {
		for _, r := range c.Log[last.Round:] {
			if err := add(r); err != nil {
				return err
			}
		}
		return nil
	})
}

// WriteLog makes dir the folder of a stopped replica with the given rounds.
func WriteLog(t testing.TB, dir string, rounds []archive.Record) {
	log, err := logstore.Open(filepath.Join(dir, layout.LogFile), logstore.Bolt)
	Must(t, err)
	for _, r := range rounds {
		entries := []*raft.Log{{Index: r.Index - 1, Term: 1, Type: raft.LogNoop},
			{Index: r.Index, Term: 1, Data: r.Data}}
		Must(t, raftguard.CheckedLog(log).StoreLogs(entries))
	}
	Must(t, log.Close())
}
