package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Prefix begins the names of this package's inspections.
const Prefix = "offline "

const (
	// maxBytes is the size of the largest checkpoint or log that is inspected.
	maxBytes = 64 << 20
	// An inspection tries up to maxTrials corruptions, and fewer if they would read more than trialBytes.
	maxTrials  = 12
	trialBytes = 16 << 20
)

// Folder is the data directory of a stopped replica.
type Folder struct {
	Replica int
	// Name is the replica's node ID.
	Name, Dir string
	// CorruptLog and CorruptCheckpoint are set if a fault may have left such a file in the folder.
	CorruptLog, CorruptCheckpoint bool
}

// Config describes the folders to inspect.
type Config struct {
	Cluster string
	Folders []Folder
	// Scratch is the folder for copies. It must not exist, and Inspect removes it.
	Scratch string
	Seed    uint64
}

// tools are the functions under test. The tests of this package replace them with faulty ones.
type tools struct {
	verify   func(dir string) (snapshot.Report, error)
	scrub    func(dir string) error
	inspect  func(*snapshot.Checkpoint) snapshot.Info
	diff     func(a, b *snapshot.Checkpoint) snapshot.Difference
	importTo func(node.Founding, string) error
	unpack   func(stream []byte, dir string) (string, error)
	readLog  func(path string) (*logContents, error)
	release  func(raft.LogStore, raft.StableStore) error
	adopt    func(raft.LogStore, raft.StableStore) error
	start    func(node.Config) error
}

func shippedTools() tools {
	return tools{
		verify: func(dir string) (snapshot.Report, error) { return snapshot.Verify(dir, fsm.Hashing()) },
		scrub:  scrub, inspect: (*snapshot.Checkpoint).Inspect, diff: snapshot.Diff, importTo: node.Import,
		unpack: unpack, readLog: readLog, release: raftguard.Release, adopt: raftguard.Adopt, start: start,
	}
}

// operator holds the state of one call of Inspect.
type operator struct {
	Config
	tools
	random *rand.Rand
	events []history.Event
	failed bool
	// valid lists the checkpoints that have been verified, oldest first for each replica.
	valid []checkpoint
}

// checkpoint is a verified checkpoint of a replica.
type checkpoint struct {
	snapshot.Report
	of  Folder
	dir string
}

// replicaCopy is a copy of a replica's metadata, log and newest valid checkpoint.
type replicaCopy struct {
	original checkpoint
	// dir is the copy of the replica's folder. checkpoint and log are paths in it.
	dir, checkpoint, log string
	logBytes             int64
}

// Inspect inspects the folders, and returns an event for each result. It stops at the first failure, or when ctx ends.
func Inspect(ctx context.Context, c Config) []history.Event {
	return inspectWith(ctx, c, shippedTools())
}

func inspectWith(ctx context.Context, c Config, t tools) []history.Event {
	const stream = 0x6f66666c696e65 // independent of the plan's generator
	o := &operator{Config: c, tools: t, random: rand.New(rand.NewPCG(c.Seed, stream))}
	defer os.RemoveAll(c.Scratch) // the run removes whatever is left
	for _, f := range c.Folders {
		o.run(ctx, "verify", f, func() error { return o.verifyFolder(f) })
	}
	subject, ok := o.choose()
	if !ok {
		return o.events
	}
	o.run(ctx, "diff", subject.of, func() error { return o.diffWithOldest(subject) })
	var copied *replicaCopy
	for _, i := range []struct {
		name string
		run  func(*replicaCopy) error
	}{
		{"corrupt-checkpoint", o.corruptCheckpoint}, {"backup", o.restoreStream}, {"import", o.importState},
		{"corrupt-log", o.corruptLog}, {"start", o.startByMistake}, {"release", o.releaseAndAdopt},
	} {
		o.run(ctx, i.name, subject.of, func() (err error) {
			if copied == nil {
				if copied, err = o.copyReplica(subject); err != nil {
					return err
				}
			}
			return i.run(copied)
		})
	}
	return o.events
}

// errNothing is returned by an inspection that does not apply to the folder.
var errNothing = errors.New("nothing to inspect")

// run runs one inspection and records its result, unless an earlier one has failed or ctx has ended.
func (o *operator) run(ctx context.Context, name string, f Folder, inspect func() error) {
	if o.failed || ctx.Err() != nil {
		return
	}
	e := history.Event{Kind: history.Inspected, Outcome: history.OK, Node: uint8(f.Replica), Text: Prefix + name}
	switch err := catchPanic(inspect); {
	case errors.Is(err, errNothing):
		return
	case err != nil:
		o.failed, e.Outcome = true, history.Refused
		if ofMachine(err) {
			e.Outcome = history.Unknown
		}
		e.Text += ": " + strings.NewReplacer(o.Scratch+"/", "", f.Dir+"/", "").Replace(err.Error())
	}
	o.events = append(o.events, e)
}

// catchPanic returns a panic of f as an error, so that it ends one run with a report, and not a whole campaign.
func catchPanic(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return f()
}

// ofMachine reports whether err comes from the machine that the run is on, and not from the code under test.
func ofMachine(err error) bool {
	return slices.ContainsFunc([]syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EIO,
		syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EADDRINUSE},
		func(n syscall.Errno) bool { return errors.Is(err, n) })
}

// choose returns the newest valid checkpoint of a random replica that can vote, and whose log is not corrupted and no
// larger than maxBytes.
func (o *operator) choose() (c checkpoint, ok bool) {
	var newest []checkpoint
	for i, c := range o.valid {
		if i+1 < len(o.valid) && o.valid[i+1].of == c.of || c.of.CorruptLog || !replay.CanVote(c.of.Dir) {
			continue
		}
		if info, err := os.Stat(filepath.Join(c.of.Dir, replay.LogFile)); err == nil && info.Size() <= maxBytes {
			newest = append(newest, c)
		}
	}
	if len(newest) == 0 {
		return c, false
	}
	return newest[o.random.IntN(len(newest))], true
}

func (o *operator) copyReplica(c checkpoint) (*replicaCopy, error) {
	dir := filepath.Join(o.Scratch, "copy")
	to := &replicaCopy{original: c, dir: dir, log: filepath.Join(dir, replay.LogFile),
		checkpoint: filepath.Join(dir, layout.CheckpointsDir, filepath.Base(c.dir))}
	if err := os.CopyFS(to.checkpoint, os.DirFS(c.dir)); err != nil {
		return nil, err
	}
	for _, name := range []string{layout.MetaFile, replay.LogFile} {
		data, err := os.ReadFile(filepath.Join(c.of.Dir, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), data, 0o600)
		}
		if err != nil {
			return nil, err
		}
		if name == replay.LogFile {
			to.logBytes = int64(len(data))
		}
	}
	return to, nil
}

// isBolt reports whether the copy's log is a bbolt file.
func (c *replicaCopy) isBolt() bool { return logstore.KindOf(c.log) == logstore.Bolt }

// trials returns the number of corruptions to try on data of the given size.
func trials(size int64) int { return int(min(max(trialBytes/max(size, 1), 1), maxTrials)) }

// fileSizes returns the size of each file under dir by its relative path, and their sum.
func fileSizes(dir string) (sizes map[string]int64, total int64, err error) {
	sizes = map[string]int64{}
	err = fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sizes[path], total = info.Size(), total+info.Size()
		}
		return err
	})
	return sizes, total, err
}
