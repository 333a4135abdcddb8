package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/node"
)

// liveDiff compares the in-memory states of two running replicas, through their client ports.
type liveDiff struct {
	client    *node.Client
	addresses [2]string
	held      [2]*node.HeldState
	diffOptions
}

// diffLive compares two running replicas and prints the differences. It pins the state of one round on both, and
// descends their page tries where the hashes differ.
func diffLive(ctx context.Context, w io.Writer, d liveDiff) (err error) {
	config := node.ClientConfig{Addresses: d.addresses[:], Timeout: liveTimeout}
	if err := d.Secure(&config); err != nil {
		return err
	}
	d.client, err = node.NewClient(config)
	if err != nil {
		return err
	}
	defer d.client.Close()
	defer d.drop(ctx)
	if err := d.hold(ctx); err != nil {
		return err
	}
	var out diffResult
	out.A, out.B = d.side(0), d.side(1)
	out.Difference, err = replay.CompareLive(ctx, d.held[0], d.held[1], d.pages)
	if err != nil {
		return err
	}
	out.Equal = out.Difference.Empty()
	out.Read, out.Trips = d.held[0].Read+d.held[1].Read, d.held[0].Trips+d.held[1].Trips
	out.Nodes, out.Pages = d.held[0].NodesRead+d.held[1].NodesRead, d.held[0].PagesRead+d.held[1].PagesRead
	if !out.Equal {
		if err := d.history(ctx, &out); err != nil {
			return err
		}
	}
	if out.Programs, err = d.compareFields(ctx, out.Difference); err != nil {
		return err
	}

	err = d.print(w, &out)
	if !d.asJSON && len(out.Programs) == 0 {
		cli.Printf(w, "compared by hashes: %d requests, %d nodes and %d pages read, %s\n", out.Trips, out.Nodes,
			out.Pages, cli.BytesText(out.Read))
	}
	return err
}

// compareFields compares the Go programs whose memories differ.
func (d *liveDiff) compareFields(ctx context.Context, found *replay.StateDifference) (_ []fieldDifference, err error) {
	if d.inBytes || len(found.Canisters) == 0 {
		return nil, nil
	}

	var sides [2][]statesource.Canister
	for i, held := range d.held {
		live := &liveMemories{ctx: ctx, held: held}
		defer func() { err = errors.Join(err, live.close()) }()
		if sides[i], err = live.canisters(); err != nil {
			return nil, err
		}
	}
	return d.fieldDifferences(found, sides)
}

func (d *liveDiff) side(i int) diffSide {
	h := d.held[i]
	return diffSide{Path: d.addresses[i], Round: h.Round, Index: h.Index, Root: h.Root}
}

// drop releases the pinned states. Errors are ignored: replicas release them after a timeout anyway.
func (d *liveDiff) drop(ctx context.Context) {
	for i, h := range d.held {
		if h != nil {
			_ = h.Drop(ctx)
			d.held[i] = nil
		}
	}
}

// hold pins the state of the same round on both replicas, so that it stays readable while they keep running. A replica
// retains only its newest rounds, but can wait for a future one. So hold pins the newest round of one replica and asks
// the other for that round. If that fails, it swaps the replicas and tries again. With --across-rounds, it then settles
// for each replica's newest round.
func (d *liveDiff) hold(ctx context.Context) error {
	if len(d.rounds) > 0 {
		return d.holdRounds(ctx)
	}

	var refused [2]error
	for try := range 6 {
		i := try % 2
		if err := d.take(ctx, i, node.NewestRound); err != nil {
			return err
		}
		err := d.take(ctx, 1-i, d.held[i].Round)
		if err == nil {
			return nil
		}
		if !gone(err) {
			return err
		}
		refused[1-i] = err
		if d.across && try == 1 {
			return d.take(ctx, 1-i, node.NewestRound)
		}
		d.drop(ctx)
	}
	return &cli.ExitError{Code: cli.ExitUndecided,
		Err: fmt.Errorf("the replicas have no round in common: %w; "+
			"compare them at different rounds with --across-rounds, stop them and compare their folders, "+
			"or repeat the log of one with cluster replay",
			errors.Join(refused[0], refused[1]))}
}

// holdRounds pins the states of --round. A replica waits for a future round until the request's time is up.
func (d *liveDiff) holdRounds(ctx context.Context) error {
	for i := range d.addresses {
		if err := d.take(ctx, i, d.round(i)); err != nil {
			return cmp.Or(futureRound(ctx, d.client, d.addresses[i:i+1], d.round(i)), err)
		}
	}
	return nil
}

// take pins a round's state on replica i.
func (d *liveDiff) take(ctx context.Context, i int, round uint64) error {
	h, err := d.client.HoldState(ctx, d.addresses[i], round)
	if err == nil {
		d.held[i] = h
	}
	return err
}

// gone reports whether err means that a replica no longer has the requested round, or did not reach it in time.
func gone(err error) bool {
	var failed *node.CallError
	return errors.As(err, &failed) && (failed.Code == http.StatusConflict ||
		failed.Code == http.StatusServiceUnavailable)
}

// rootsAsked is the number of recent rounds that are searched for the first difference.
const rootsAsked = 4096

// history compares the two replicas' recent roots, and sets out.FirstRound to the first round in which they differ, if
// there is one.
func (d *liveDiff) history(ctx context.Context, out *diffResult) error {
	newest := min(out.A.Round, out.B.Round)
	from := newest - min(newest, rootsAsked)
	var roots [2]map[uint64]string
	for i, address := range d.addresses {
		report, err := d.client.Roots(ctx, address, max(from, 1), rootsAsked+1)
		if err != nil {
			return err
		}
		roots[i] = map[uint64]string{}
		for _, r := range report.Roots {
			roots[i][r.Round] = r.Root
		}
	}
	if first := firstDifference(roots, newest); first != 0 {
		out.FirstRound = first
	}
	return nil
}

// firstDifference returns the earliest round for which both replicas have a root and the roots differ, or 0. It
// searches from rootsAsked rounds before newest.
func firstDifference(roots [2]map[uint64]string, newest uint64) (first uint64) {
	for r := newest; r > 0 && newest-r <= rootsAsked; r-- {
		a, inA := roots[0][r]
		b, inB := roots[1][r]
		if inA && inB && a != b {
			first = r
		}
	}
	return first
}
