package sim

import (
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
)

// savedInstall is a checkpoint that was sent to a replica, kept for redelivery.
type savedInstall struct {
	from    int
	request *raft.InstallSnapshotRequest
	body    *ground.Body
}

func (c *injector) saveInstall(from, to int, req *raft.InstallSnapshotRequest, body *ground.Body) {
	c.installsMu.Lock()
	defer c.installsMu.Unlock()
	c.installs[to] = &savedInstall{from, ground.CopyCommand(req).(*raft.InstallSnapshotRequest), body}
}

// staleInstall delivers an outdated InstallSnapshot to each of the given replicas, as if it had been delayed for a long
// time. It resends the last checkpoint that was sent to the replica or, if there was none, the leader's oldest (see
// oldestInstall).
func (c *injector) staleInstall(f injection) endFunc {
	var hits atomic.Uint64
	stop := make(chan struct{})
	go func() {
		if !ground.Sleep(f.Delay, stop) {
			return
		}
		for _, n := range f.nodes {
			if c.redeliverInstall(n) {
				hits.Add(1)
			}
		}
	}()
	return func() uint64 {
		close(stop)
		return hits.Load()
	}
}

func (c *injector) redeliverInstall(n int) bool {
	c.installsMu.Lock()
	k := c.installs[n]
	c.installsMu.Unlock()
	if k == nil {
		k = c.oldestInstall(n)
	}
	target := c.net.End(n)
	if k == nil || target == nil {
		return false
	}
	// A redelivered checkpoint carries its original term. If the replica is still behind it, it is not stale.
	stale := k.request.LastLogIndex <= c.members[n-1].appliedIndex()
	answer, err := target.Redeliver(k.request, k.body)
	if _, ok := answer.(*raft.InstallSnapshotResponse); err == nil && ok && stale {
		c.record(history.Event{Kind: history.Mark, Node: uint8(n), Text: string(history.MarkStaleInstall)})
	}
	return true
}

// oldestInstall builds an InstallSnapshot request from the leader's oldest checkpoint, addressed to the given replica.
// It returns nil unless that replica has already applied the checkpoint's index. A real leader would not send it to a
// replica further behind while it still has the entries.
func (c *injector) oldestInstall(to int) *savedInstall {
	leader := c.currentLeader()
	if leader == 0 || leader == to {
		return nil
	}
	inc := c.members[leader-1].current()
	if inc == nil {
		return nil
	}
	inc.mu.Lock()
	store := inc.store
	inc.mu.Unlock()
	if store == nil {
		return nil
	}
	metas, err := store.List()
	if err != nil || len(metas) == 0 {
		return nil
	}
	oldest := metas[len(metas)-1]
	if oldest.Index > c.members[to-1].appliedIndex() {
		return nil
	}
	read := &ground.Body{Number: inc.Sending(to, oldest.Index, oldest.Term)}
	meta, reader, err := store.Open(oldest.ID)
	if err != nil {
		return nil
	}
	defer reader.Close()
	read.Data = make([]byte, 0, meta.Size)
	buf := make([]byte, 64<<10)
	for {
		n, err := reader.Read(buf)
		read.Data = append(read.Data, buf[:n]...)
		if err != nil {
			break
		}
	}
	c.mu.Lock()
	term := c.leaderTerm
	c.mu.Unlock()
	id := []byte(ground.ServerID(leader))
	return &savedInstall{leader, &raft.InstallSnapshotRequest{ProtocolVersion: raft.ProtocolVersionMax, ID: id, Addr: id,
		SnapshotVersion: meta.Version, Term: term, Leader: id, LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size}, read}
}
