package guestbench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/host/cputime"
	"github.com/lockstep-raft/lockstep/memstore"
)

const (
	// MaxMessages limits the messages of one phase.
	MaxMessages = 100_000_000
	// MaxRoundSize limits the messages of one round.
	MaxRoundSize = 1024

	// sliceMessages is the number of messages, in whole rounds, after which the other side runs.
	sliceMessages = 4096
	// defaultRounds limits a phase of the default length, since small rounds are slow.
	defaultRounds = 100_000
)

// Config configures Run.
type Config struct {
	// RoundSizes lists numbers of messages in a round, each 1 to MaxRoundSize. The fill uses the first. After it, there
	// is one phase for each.
	RoundSizes []int
	// Messages is the length of each phase after the fill, at most MaxMessages. 0 means the guest's default, cut
	// to 100 000 rounds.
	Messages int
	// Trackers lists the replica's trackers. Each guest is measured under each in turn. None means
	// memstore.TrackerAuto.
	Trackers []memstore.Tracker
	// AvailableBytes is the host's free memory. A built-in guest that needs more is skipped. 0 means unknown.
	AvailableBytes uint64
	// Progress, if not nil, is called with the name of each measurement.
	Progress func(string)
}

// Validate reports all invalid fields.
func (c Config) Validate() error {
	var errs []error
	if len(c.RoundSizes) == 0 {
		errs = append(errs, errors.New("no round size"))
	}
	for _, n := range c.RoundSizes {
		if n < 1 || n > MaxRoundSize {
			errs = append(errs, fmt.Errorf("invalid round size %d: want 1 to %d", n, MaxRoundSize))
		}
	}
	if c.Messages < 0 || c.Messages > MaxMessages {
		errs = append(errs, fmt.Errorf("invalid number of messages %d: want 0 to %d", c.Messages, MaxMessages))
	}
	return errors.Join(errs...)
}

// Run measures the guests one after another. If ctx ends, it stops between two rounds. With an error, it
// returns the rows that were finished.
func Run(ctx context.Context, c Config, guests ...*Guest) (Results, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if len(c.Trackers) == 0 {
		c.Trackers = []memstore.Tracker{memstore.TrackerAuto}
	}
	engine, err := canister.NewEngine(canister.EngineConfig{})
	if err != nil {
		return nil, err
	}
	defer engine.Close()
	var results Results
	for _, g := range guests {
		if c.AvailableBytes != 0 && g.needs > c.AvailableBytes {
			results = append(results, Result{Guest: g.name, Skipped: fmt.Sprintf(
				"it needs about %d MiB of memory, and %d are free: use a smaller state",
				g.needs>>20, c.AvailableBytes>>20)})
			continue
		}
		for _, tracker := range c.Trackers {
			if tracker == memstore.TrackerAuto {
				tracker = memstore.Fastest()
			}
			b := &run{Config: c, ctx: ctx, guest: g, tracker: tracker}
			result, err := b.measure(engine)
			if result.Unfinished = err != nil; len(result.Rows) > 0 {
				results = append(results, result)
			}
			if err != nil {
				return results, fmt.Errorf("guest %s: %w", g.name, err)
			}
		}
	}
	return results, nil
}

// run is the measurement of one guest under one tracker.
type run struct {
	Config
	ctx      context.Context
	guest    *Guest
	tracker  memstore.Tracker
	next     func() fsm.Message // returns the guest's next update
	replica  *replica
	resident *resident
}

func (b *run) measure(engine *canister.Engine) (result Result, err error) {
	if b.replica, err = newReplica(engine, b.tracker); err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, b.replica.machine.Close()) }()
	store, err := memstore.OpenStore(memstore.StoreConfig{})
	if err != nil {
		return result, err
	}
	b.resident = &resident{store: store, canisters: map[uint64]*untracked{}}
	defer func() { err = errors.Join(err, b.resident.close()) }()
	if err := b.replica.start(b.guest.modules); err != nil {
		return result, err
	}
	if err := b.resident.install(b.replica.installs); err != nil {
		return result, err
	}
	result, b.next = Result{Guest: b.guest.name, Tracker: b.tracker}, b.guest.updates()
	rows := []Row{{Phase: PhaseFill, Messages: b.guest.fill, RoundSize: b.RoundSizes[0]}}
	for _, size := range b.RoundSizes {
		messages := cmp.Or(b.Messages, min(b.guest.steady, defaultRounds*size))
		rows = append(rows, Row{Phase: PhaseSteady, Messages: messages, RoundSize: size})
	}
	for _, row := range rows {
		if err := b.phase(&row); err != nil {
			return result, err
		}
		result.Rows = append(result.Rows, row)
	}
	roots, err := b.replica.roots(b.ctx)
	if err != nil {
		return result, err
	}
	result.Root = b.replica.machine.Latest().Root
	if err := b.replica.machine.Close(); err != nil { // the check needs room for one more copy of the memory
		return result, err
	}
	return result, b.resident.check(roots)
}

// phase sends row.Messages messages in rounds of row.RoundSize, and fills in the rest of row.
func (b *run) phase(row *Row) error {
	if b.Progress != nil {
		b.Progress(fmt.Sprintf("%s under %s, %s: %d messages in rounds of %d",
			b.guest.name, b.tracker, row.Phase, row.Messages, row.RoundSize))
	}
	before, hashing, committing := b.replica.counts(), b.replica.hashing, b.resident.committing()
	for left := row.Messages; left > 0; {
		messages := make([]fsm.Message, min(left, sliceMessages/row.RoundSize*row.RoundSize))
		for i := range messages {
			messages[i] = b.next()
		}
		left -= len(messages)
		cpu := cputime.Process()
		if err := b.applySlice(row, messages); err != nil {
			return err
		}
		if err := b.repeatSlice(row); err != nil {
			return err
		}
		row.CPU += cputime.Process() - cpu
	}
	// The replica's background work can go on during the resident side's turn, so it is charged all other CPU time.
	row.CPU -= row.ResidentCPU
	row.deductCommits(b.resident.committing() - committing)
	row.Hashing = b.replica.hashing - hashing
	row.Tracked -= row.Hashing
	row.Counts = b.replica.counts().plus(-1, before)
	row.MemoryBytes, row.StableBytes = b.resident.sizes()
	if row.Discarded == row.Executions {
		return fmt.Errorf("%s phase: the replica kept the changes of no message: %s", row.Phase,
			cmp.Or(b.replica.failure, "they call only query methods, or were refused"))
	}
	return nil
}

// applySlice applies messages on the replica.
func (b *run) applySlice(row *Row, messages []fsm.Message) error {
	for round := range slices.Chunk(messages, row.RoundSize) {
		if err := b.ctx.Err(); err != nil {
			return err
		}
		start := time.Now()
		if _, err := b.replica.apply(round...); err != nil {
			return err
		}
		took := time.Since(start)
		row.Tracked += took
		row.LongestRound = max(row.LongestRound, took)
	}
	return nil
}

// repeatSlice repeats on resident memory what the replica has executed since the last call.
func (b *run) repeatSlice(row *Row) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	// Most garbage in this process is the replica's. Collecting it now would slow the resident side by a tenth.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	if len(b.replica.installs) != len(b.resident.canisters) {
		return errChanged
	}
	all := b.replica.executions
	b.replica.executions = all[:0]
	kept := slices.DeleteFunc(all, func(x execution) bool { return !b.resident.kept(&x) })
	row.Executions += len(all)
	row.Discarded += len(all) - len(kept)
	for i := range kept {
		row.Fuel += kept[i].fuel
		row.MaxFuel = max(row.MaxFuel, kept[i].fuel)
	}
	cpu, start := cputime.Thread(), time.Now()
	err := b.resident.repeat(kept)
	row.Resident += time.Since(start)
	row.ResidentCPU += cputime.Thread() - cpu
	return err
}
