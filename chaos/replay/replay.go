package replay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// FromEmpty is the value of Config.From that starts from the empty state of a new cluster.
const FromEmpty = timeline.FromEmpty

// Log is the source of the rounds: the read-only part of a raft.LogStore.
type Log = replicadir.Log

// Options configures the state machine of a replay. The roots must not depend on them; replaying with different options
// verifies that.
type Options = timeline.Options

// Machine is the state machine that rounds are replayed on: an *fsm.Machine or a wrapper around one.
type Machine interface {
	ApplyRound(index uint64, round *fsm.Round) (*fsm.RoundResult, error)
	RestoreCheckpoint(c *snapshot.Checkpoint) error
	Snapshot() (raft.FSMSnapshot, error)
	Latest() fsm.Attestation
	Close() error
}

// Config selects the rounds to replay and the roots to compare with.
type Config struct {
	// Log holds the rounds. Required.
	Log Log
	// Checkpoints lists the directories of checkpoints that were taken of this log. The replay compares its roots with
	// theirs, and may start from one of them.
	Checkpoints []string
	// From is the start: FromEmpty or a checkpoint directory. "" selects the oldest state that the log continues from.
	From string
	// To is the last round to replay; 0 means all.
	To fsm.RoundNumber
	// Options are for the machine.
	Options Options
	// Open creates the machine under test; nil means an fsm.Machine with Options.
	Open func() (Machine, error)
	// Known returns the root that a replica reported for a round, if the caller has one. It may be nil.
	Known func(fsm.RoundNumber) (pagetrie.Hash, bool)
	// Visit, if not nil, is called for each replayed round after the comparison. An error aborts the replay.
	Visit func(*fsm.RoundResult) error
	// Scratch is the directory for a search's temporary files, which hold the changes of up to three states. "" means
	// os.TempDir.
	Scratch string
}

// Report is the result of a replay. All its counts are set, whether or not there is a Finding.
type Report struct {
	// From is FromEmpty or the checkpoint's folder, FromRound its round.
	From      string          `json:"from"`
	FromRound fsm.RoundNumber `json:"from_round"`
	// Round is the last replayed round, Root the root after it, and Index its log entry.
	Round    fsm.RoundNumber `json:"round"`
	Root     Root            `json:"root"`
	Index    uint64          `json:"index"`
	Rounds   uint64          `json:"rounds"`
	Messages uint64          `json:"messages"`
	// Attested counts the replayed roots that matched the leader's attestation in a later round, and Known those that
	// matched Config.Known.
	Attested uint64 `json:"attested"`
	Known    uint64 `json:"known"`
	// LastAttested is the newest attested round. Later rounds may not have been committed.
	LastAttested fsm.RoundNumber `json:"last_attested"`
	// Checkpoints has an entry for each of Config.Checkpoints that the replay compared, found unreadable or had to
	// skip.
	Checkpoints []CheckpointReport `json:"checkpoints"`
	Elapsed     time.Duration      `json:"elapsed_ns"`
	// Finding is the first difference; nil if there is none.
	Finding *Finding `json:"finding,omitempty"`
}

// CheckpointReport says whether a checkpoint was compared with the replay.
type CheckpointReport struct {
	Path  string          `json:"path"`
	Round fsm.RoundNumber `json:"round"`
	Index uint64          `json:"index"`
	// Compared reports that its root matched the replay's. Otherwise Note says that it differs or why it was skipped.
	Compared bool   `json:"compared"`
	Note     string `json:"note,omitempty"`
}

// EntryError reports a log entry that cannot be replayed.
type EntryError = timeline.EntryError

// ErrStart reports a starting state from which the log cannot be replayed.
var ErrStart = timeline.ErrStart

// Replay replays the log and compares the roots. A difference is a Finding in the report, not an error. If ctx is
// canceled, Replay stops between two rounds.
func Replay(ctx context.Context, c Config) (Report, error) {
	began := time.Now()
	p := &player{cfg: c, ctx: ctx, roots: map[fsm.RoundNumber]pagetrie.Hash{}}
	err := p.run()
	p.report.Elapsed = time.Since(began)
	return p.report, err
}

// player holds the state of a running replay.
type player struct {
	cfg     Config
	ctx     context.Context
	source  *source
	start   start
	waiting []*checkpointInfo // checkpoints yet to be compared, sorted by log index
	machine Machine
	// roots holds the roots computed so far. confirmed is the newest round whose root matched another source.
	roots     map[fsm.RoundNumber]pagetrie.Hash
	confirmed fsm.RoundNumber
	report    Report
}

func (p *player) run() (err error) {
	if p.source, err = openSource(&p.cfg); err != nil {
		return err
	}
	defer p.source.close()
	if p.start, err = p.source.choose(p.cfg.From); err != nil {
		return err
	}
	if p.machine, err = p.source.subject(p.start); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.machine.Close()) }()
	at := p.machine.Latest()
	p.report.From, p.report.FromRound, p.report.Round, p.report.Root = p.start.name, at.Round, at.Round, Root(at.Root)
	p.report.Index = p.start.index
	p.confirmed, p.roots[at.Round] = at.Round, at.Root
	if p.cfg.To != 0 && at.Round > p.cfg.To {
		return fmt.Errorf("%w: %s is of round %d, and the last round to replay is %d; begin from an older checkpoint",
			ErrStart, p.start.name, at.Round, p.cfg.To)
	}
	p.waitFor(p.source.checkpoints)
	suspect, err := p.play()
	if err != nil || suspect == nil {
		return err
	}
	p.report.Finding, err = p.source.search(p.ctx, p.start, suspect)
	return err
}

// waitFor adds the readable checkpoints that are newer than the replay's start to p.waiting, to be compared when the
// replay reaches them. It notes in the report why it skips the others.
func (p *player) waitFor(all []*checkpointInfo) {
	for _, c := range all {
		switch {
		case c.err != nil:
			p.report.Checkpoints = append(p.report.Checkpoints, CheckpointReport{Path: c.path, Note: c.err.Error()})
		case c.Index > p.start.index:
			p.waiting = append(p.waiting, c)
		case c.path != p.start.name:
			p.note(c, false, "it is older than the start")
		}
	}
}

func (p *player) note(c *checkpointInfo, compared bool, note string) {
	p.report.Checkpoints = append(p.report.Checkpoints, CheckpointReport{Path: c.path, Round: fsm.RoundNumber(c.Round), Index: c.Index, Compared: compared, Note: note})
}

// play applies the log until it ends or a root differs.
func (p *player) play() (*suspect, error) {
	for index := p.start.index + 1; index <= p.source.last; index++ {
		if err := p.ctx.Err(); err != nil {
			return nil, context.Cause(p.ctx)
		}
		round, err := p.source.round(index)
		if p.cfg.To != 0 && p.report.Round >= p.cfg.To && (round != nil || err != nil) {
			return p.readAhead(index), nil
		}
		if err != nil {
			return nil, err
		}
		if round != nil {
			if s, err := p.step(index, round); s != nil || err != nil {
				return s, err
			}
		}
		if s := p.compareCheckpoints(index); s != nil {
			return s, nil
		}
	}
	for _, c := range p.waiting {
		p.note(c, false, fmt.Sprintf("the log ends before it, at index %d", p.source.last))
	}
	return nil, nil
}

// readAhead is called when the replay has reached Config.To. A round's root is attested only in a later entry, so
// readAhead compares the replayed roots with the attestations from index on, without applying those entries. It stops
// once the last replayed round is attested, at the end of the log, or at an unreadable entry, which is not an error
// because it lies outside the replay.
func (p *player) readAhead(index uint64) *suspect {
	in := p.report.Round
	for ; index <= p.source.last && p.report.LastAttested < p.report.Round && p.ctx.Err() == nil; index++ {
		round, err := p.source.round(index)
		if err != nil {
			return nil
		}
		if round == nil {
			continue
		}
		in++
		if round.Attested.Round > p.report.Round {
			return nil // all later entries attest later rounds too
		}
		if s := p.attested(round.Attested, in); s != nil {
			return s
		}
	}
	return nil
}

// attested compares the attestation a, carried by round number in, with the replayed root. It returns nil if they match
// or if a's round was not replayed.
func (p *player) attested(a fsm.Attestation, in fsm.RoundNumber) *suspect {
	own, known := p.roots[a.Round]
	if !known || a.Round == 0 {
		return nil
	}
	if own != a.Root {
		return p.suspect(a.Round, a.Root, fmt.Sprintf("attested in round %d", in))
	}
	p.report.Attested++
	p.report.LastAttested = max(p.report.LastAttested, a.Round)
	p.confirmed = max(p.confirmed, a.Round)
	return nil
}

// step applies one round, and compares the replayed roots with its attestation and with Config.Known.
func (p *player) step(index uint64, round *fsm.Round) (*suspect, error) {
	if s := p.attested(round.Attested, p.report.Round+1); s != nil {
		return s, nil
	}
	result, err := apply(p.machine, index, round)
	if err != nil {
		return nil, err
	}
	p.roots[result.Round] = result.Root
	p.report.Round, p.report.Root, p.report.Index = result.Round, Root(result.Root), index
	p.report.Rounds++
	p.report.Messages += uint64(len(round.Messages))
	if p.cfg.Known != nil {
		if root, ok := p.cfg.Known(result.Round); ok && root != result.Root {
			return p.suspect(result.Round, root, "reported by a replica"), nil
		} else if ok {
			p.report.Known++
			p.confirmed = max(p.confirmed, result.Round)
		}
	}
	if p.cfg.Visit != nil {
		return nil, p.cfg.Visit(result)
	}
	return nil, nil
}

// apply applies a round without its attestation: a mismatch would stop the machine, and the search must continue.
func apply(m Machine, index uint64, round *fsm.Round) (*fsm.RoundResult, error) {
	bare := *round
	bare.Attested = fsm.Attestation{}
	result, err := m.ApplyRound(index, &bare)
	if err != nil {
		return nil, &EntryError{Index: index, Err: err}
	}
	return result, nil
}

// compareCheckpoints compares the replayed state with any checkpoints taken at the entry just applied.
func (p *player) compareCheckpoints(index uint64) *suspect {
	for len(p.waiting) > 0 && p.waiting[0].Index <= index {
		c := p.waiting[0]
		p.waiting = p.waiting[1:]
		if c.Root == p.machine.Latest().Root {
			p.note(c, true, "")
			p.confirmed = max(p.confirmed, p.report.Round)
			continue
		}
		p.note(c, false, "its root differs")
		s := p.suspect(p.report.Round, c.Root, "checkpoint "+c.path)
		s.checkpoint = c
		return s
	}
	return nil
}

func (p *player) suspect(round fsm.RoundNumber, want pagetrie.Hash, says string) *suspect {
	since := p.confirmed
	if since >= round { // a later root was confirmed: only the start is certainly before the difference
		since = p.report.FromRound
	}
	return &suspect{round: round, got: p.roots[round], want: want, says: says, since: since, roots: p.roots}
}
