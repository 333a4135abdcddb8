package offline

import (
	"context"
	"fmt"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// staleSource is the replica that a stale backup is taken from.
type staleSource struct {
	address string
	node.StatusReport
}

// attemptStale makes one attempt at a --stale backup of a replica's state and log. A replica that has restarted without
// a leader has applied only its checkpoint, so its recent writes are only in its log.
func (b *backup) attemptStale(ctx context.Context, address string) error {
	source, err := b.chooseSource(ctx, address)
	if err != nil {
		return err
	}
	if err := b.checkCommits(source); err != nil {
		return err
	}

	if isEmpty := source.State == node.StateRunning && source.Round == 0; isEmpty {
		err = withScratchAt(b.c, b.path, 1, func(scratch string) error {
			return b.extend(source, replay.Extension{Scratch: scratch}, 0)
		})
	} else {
		err = b.download(ctx, source.address, func(from *node.Backup) error { return b.writeStale(source, from) })
	}
	if err != nil || source.Leader != "" {
		return err
	}

	for address, id := range ctl.Foreign(b.c, b.client, &source.StatusReport) {
		b.warnf("%s belongs to another cluster than %s, and the backup has none of its writes. Back it up with: %s",
			id, source.Node, staleCommand(address, b.path+"."+id))
	}
	return nil
}

// chooseSource returns the replica at address. If that has no leader, it returns the peer with the most up-to-date log
// instead, unless the user has named only one replica.
func (b *backup) chooseSource(ctx context.Context, address string) (*staleSource, error) {
	status, err := b.client.Status(ctx, address)
	source := &staleSource{address: address, StatusReport: status}
	if err != nil || source.Leader != "" {
		return source, err
	}

	addresses, _ := b.Addresses(b.c) // they are valid: there is a client
	further, peer := ctl.Furthest(b.c, b.client, &status)
	switch {
	case peer == nil:
		return source, nil
	case len(addresses) > 1 && peer.State == node.StateRunning:
		return &staleSource{address: further, StatusReport: *peer}, nil
	case b.accepted.Has(cli.LostWrites), ctl.CheckOwnLog(&status) != nil: // checkCommits refuses the latter
		return source, nil
	}

	remedy := "Back it up with: " + staleCommand(further, b.path)
	if peer.State != node.StateRunning {
		remedy = fmt.Sprintf("It is %s: stop it, and use cluster import %s", peer.State, cli.QuoteArg(peer.DataDir))
	}
	return nil, fmt.Errorf("the log of %s goes further than that of %s, and may have acknowledged writes. %s\n"+
		"To back up %[2]s without them, add %[4]s", peer.Node, source.Node, remedy, cli.LostWrites.Flag())
}

// checkCommits refuses a source whose log lacks an entry that a member knows to be committed.
func (b *backup) checkCommits(source *staleSource) error {
	if err := ctl.CheckOwnLog(&source.StatusReport); err != nil {
		return err
	}

	// Under a leader, any follower may be a few entries behind.
	var peers []*node.StatusReport
	if source.Leader == "" {
		for _, peer := range ctl.Peers(b.c, b.client, &source.StatusReport) {
			peers = append(peers, peer)
		}
	}

	committed := ctl.LostCommit(&source.StatusReport, peers)
	if committed == 0 || b.accepted.Has(cli.LostWrites) {
		return nil
	}
	return fmt.Errorf("the log of %s lacks entry %d, which was committed. Start or name a replica that still has it.\n"+
		"To back up %[1]s without those writes, add %[3]s", source.Node, committed, cli.LostWrites.Flag())
}

// writeStale writes a --stale backup from the replica's checkpoint, and the later rounds of its log.
func (b *backup) writeStale(source *staleSource, from *node.Backup) error {
	// Under load, there are always later rounds. Those that have come since the command began need no replay.
	if source.Leader != "" && from.Index >= source.Raft.Last {
		return b.write(from, from.Size)
	}

	ctx, cancel := b.Within(b.c)
	defer cancel()
	rounds, err := b.client.CountRounds(ctx, source.address, from.Index)
	if err != nil {
		return fmt.Errorf("read the log of %s: %w", source.Node, err)
	}
	if rounds == 0 {
		return b.write(from, from.Size)
	}

	return withScratchAt(b.c, b.path, 1, func(scratch string) error {
		counted := &cli.CountedReader{Reader: from, Command: b.c, Step: "receiving the state", Size: from.Size}
		checkpoint, err := snapshot.Unpack(counted, scratch, fsm.Hashing())
		if err != nil {
			return err
		}
		return b.extend(source, replay.Extension{Checkpoint: checkpoint, Scratch: scratch}, from.Index)
	})
}

// extend downloads the rounds of the replica's log after the given index, applies them to a local copy of its state,
// and writes the result as the backup.
func (b *backup) extend(source *staleSource, e replay.Extension, after uint64) error {
	cli.SetStep(b.c, "applying the log of "+source.Node)
	e.Cluster = source.Cluster
	for _, p := range source.Peers {
		e.Members = append(e.Members, p.ID)
	}
	e.Rounds = func(each func(uint64, []byte) error) error {
		return b.client.Rounds(b.c.Context(), source.address, after, each)
	}
	rounds, err := replay.Extend(e, b.write)
	b.done.LogRounds = rounds
	return err
}

func (b *backup) warnf(format string, args ...any) {
	cli.Printf(b.c.ErrOrStderr(), "warning: "+format+"\n", args...)
}

func staleCommand(address, path string) string {
	return fmt.Sprintf("cluster backup --stale --node %s %s", address, cli.QuoteArg(path))
}
