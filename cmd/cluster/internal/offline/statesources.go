package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/report"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/moment"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// openState is one round's state, from which inspect and diff read fields.
type openState struct {
	side       diffSide
	canisters  []statesource.Canister
	checkpoint *snapshot.Checkpoint // nil for a live replica
	close      func() error
}

// resolveReplica returns the address for a name such as n2, unless a file has that name: a replica's folder does.
func resolveReplica(arg string) string {
	if _, err := os.Stat(arg); err == nil {
		return arg
	}
	return ctl.ResolveName(arg)
}

// openStored opens the state after a round, or the newest if round is 0. source is a checkpoint, a backup, a data
// folder or a chaos report.
func openStored(c *cobra.Command, source string, round uint64, scratch string) (*openState, error) {
	dir, err := os.MkdirTemp(scratch, "")
	if err != nil {
		return nil, err
	}

	kept := []string{source}
	if isReport(source) {
		if kept = statesOfReport(source); kept == nil {
			return nil, fmt.Errorf("the report %s has kept no state. %s", source, repeatAdvice(source, round))
		}
	}
	options := storedstate.Options{Scratch: dir, To: moment.Moment{Round: round}}
	found, err := findState(c, kept[0], options)
	for i := 1; i < len(kept) && err != nil; i++ {
		found, err = findState(c, kept[i], options)
	}
	if err != nil && kept[0] != source && round > 0 {
		return nil, fmt.Errorf("the report %s has not kept round %d. %s", source, round, repeatAdvice(source, round))
	}
	if err != nil {
		return nil, err
	}

	state, err := openCheckpoint(found.Checkpoint)
	if err == nil {
		state.side.Path = source
	}
	return state, err
}

func openCheckpoint(path string) (*openState, error) {
	c, err := snapshot.OpenDir(path)
	if err != nil {
		return nil, err
	}
	canisters, err := statesource.FromCheckpoint(c)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return &openState{side: sideOf(c), canisters: canisters, checkpoint: c, close: c.Close}, nil
}

// isReport reports whether dir is the report of a chaos run.
func isReport(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, report.HistoryFile))
	return err == nil
}

// statesOfReport returns the folders in which a report keeps states. First come those with one checkpoint, the newest
// first: of the round of a false property, or of a stopped simulation's replica. A failed run of real processes also
// keeps their data folders.
func statesOfReport(dir string) (folders []string) {
	indexes := map[string]uint64{}
	entries, _ := os.ReadDir(filepath.Join(dir, "states")) // most reports have none
	for _, e := range entries {
		folder := filepath.Join(dir, "states", e.Name())
		if found, _, _ := layout.Checkpoints(folder); len(found) > 0 {
			folders = append(folders, folder)
			indexes[folder] = found[len(found)-1].Index
		}
	}
	slices.SortStableFunc(folders, func(a, b string) int { return cmp.Compare(indexes[b], indexes[a]) })

	if data := filepath.Join(dir, "data"); isDir(data) {
		folders = append(folders, data)
	}
	return folders
}

// repeatAdvice says how to get the state of a report's run after a round.
func repeatAdvice(dir string, round uint64) string {
	command := "the run's command"
	if f, err := os.Open(filepath.Join(dir, report.HistoryFile)); err == nil {
		defer f.Close()
		if rerun := history.NewScanner(f, f.Name(), 0).Header().Rerun; rerun != "" {
			command = rerun
		}
	}
	number := "N"
	if round > 0 {
		number = fmt.Sprint(round)
	}
	return fmt.Sprintf("A simulation keeps it with --until-round %s; add that to: %s", number, command)
}

// liveTimeout bounds each request to a running replica.
const liveTimeout = 20 * time.Second

// openLive opens a state of the replica at address. If that is "", it takes the replica of the user's cluster that is
// furthest ahead. The replica asks for the same token as for a backup.
func openLive(c *cobra.Command, address string, o *stateOptions) (*openState, error) {
	addresses := []string{address}
	if address == "" {
		// Addresses records in the credentials whether the cluster has TLS.
		options := ctl.ClientOptions{Credentials: o.Credentials}
		var err error
		if addresses, err = options.Addresses(c); err != nil {
			return nil, cli.UsageError(c, errors.New("name a checkpoint, backup, data folder, report or replica, "+
				"or start a cluster with cluster up"))
		}
		o.Credentials = options.Credentials
	}

	config := node.ClientConfig{Addresses: addresses, Timeout: liveTimeout}
	if err := o.Secure(&config); err != nil {
		return nil, err
	}
	client, err := node.NewClient(config)
	if err != nil {
		return nil, err
	}

	round := o.round
	if round == 0 {
		round = node.NewestRound
	}
	ctx := c.Context()
	held, address, err := holdNewest(ctx, client, addresses, round)
	if err != nil {
		defer client.Close()
		return nil, cmp.Or(futureRound(ctx, client, addresses, o.round), err)
	}

	live := &liveMemories{ctx: ctx, held: held}
	state := &openState{side: diffSide{Path: address, Round: held.Round, Index: held.Index, Root: held.Root}}
	state.close = func() error {
		defer client.Close()
		_ = held.Drop(ctx) // the replica drops it after a timeout anyway
		return live.close()
	}
	if state.canisters, err = live.canisters(); err != nil {
		return nil, errors.Join(err, state.close())
	}
	return state, nil
}

// futureRound returns an error if some replica answers, and none has reached the round.
func futureRound(ctx context.Context, client *node.Client, addresses []string, round uint64) error {
	var rounds []uint64
	for _, address := range addresses {
		if status, err := client.Status(ctx, address); err == nil {
			rounds = append(rounds, uint64(status.Round))
		}
	}

	if len(rounds) == 0 || slices.Max(rounds) >= round {
		return nil
	}
	return fmt.Errorf("--round %d has not happened yet: the newest round is %d", round, slices.Max(rounds))
}

// holdNewest holds the state after a round on the replica where that round is highest. It fails only if all do.
func holdNewest(ctx context.Context, client *node.Client, addresses []string,
	round uint64) (*node.HeldState, string, error) {
	var best *node.HeldState
	var bestAddress string
	var errs []error
	for _, address := range addresses {
		held, err := client.HoldState(ctx, address, round)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if best == nil || held.Round > best.Round {
			best, held = held, best
			bestAddress = address
		}
		if held != nil {
			_ = held.Drop(ctx)
		}
	}

	if best == nil {
		return nil, "", errors.Join(errs...)
	}
	return best, bestAddress, nil
}

// liveMemories reads the memories of a held state. It copies a memory to a file when it is first read: a replica holds
// a state only briefly, and reading fields jumps between pages.
type liveMemories struct {
	ctx   context.Context
	held  *node.HeldState
	files []*os.File
}

// partsPerRequest is the most canisters or pages that a replica returns at once.
const partsPerRequest = 64

func (l *liveMemories) canisters() (canisters []statesource.Canister, err error) {
	for parts := range slices.Chunk(l.held.Canisters, partsPerRequest) {
		var request node.ReadRequest
		for _, part := range parts {
			request.Canisters = append(request.Canisters, part.Number)
		}
		reply, err := l.held.ReadState(l.ctx, request)
		if err != nil {
			return nil, err
		}

		for _, k := range reply.Canisters {
			canister := statesource.Canister{Name: k.Contents.Name, CodeBytes: k.Contents.CodeBytes}
			for _, m := range k.Memories {
				switch m.Name {
				case k.Contents.Code:
					canister.Code = l.memory(m)
				case k.Contents.Memory:
					canister.Memory = l.memory(m)
				}
			}
			canisters = append(canisters, canister)
		}
	}
	return canisters, nil
}

func (l *liveMemories) memory(m node.MemoryReport) gostate.Memory {
	var file *os.File
	return gostate.Memory{Pages: m.Size, ReadPage: func(page uint64, buf []byte) (err error) {
		if file == nil {
			if file, err = l.download(m); err != nil {
				return fmt.Errorf("%w; a backup of the cluster can be read instead", err)
			}
		}
		_, err = file.ReadAt(buf, int64(page*gostate.PageSize))
		return err
	}}
}

// maxGoPages is the largest memory of a Go program, and far more than a module takes.
const maxGoPages = 4 << 30 / gostate.PageSize

func (l *liveMemories) download(m node.MemoryReport) (*os.File, error) {
	if m.Size > maxGoPages {
		return nil, fmt.Errorf("replica %s reports %d pages for %s", l.held.Node, m.Size, m.Name)
	}
	file, err := os.CreateTemp("", "lockstep-memory-")
	if err != nil {
		return nil, err
	}
	l.files = append(l.files, file)
	if err := os.Remove(file.Name()); err != nil { // it goes away with this process, however that ends
		return nil, err
	}

	for first := uint64(0); first < m.Size; first += partsPerRequest {
		var numbers []uint64
		for page := first; page < min(first+partsPerRequest, m.Size); page++ {
			numbers = append(numbers, page)
		}
		pages, err := l.held.Pages(l.ctx, m.Name, numbers)
		if err != nil {
			return nil, err
		}
		for i, page := range pages { // a zero page is empty, and stays a hole
			if _, err := file.WriteAt(page, int64(numbers[i]*gostate.PageSize)); err != nil {
				return nil, err
			}
		}
	}
	return file, file.Truncate(int64(m.Size * gostate.PageSize))
}

func (l *liveMemories) close() (err error) {
	for _, f := range l.files {
		err = errors.Join(err, f.Close())
	}
	return err
}
