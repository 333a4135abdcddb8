package rounds

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/testdata"
)

const canisterName = "kv"

func (b *bench) startLockstep(ctx context.Context) error {
	s, leader, err := b.startCluster(ctx, "lockstep", b.Node)
	if err != nil {
		return err
	}
	single, err := b.connect(leader, true)
	if err != nil {
		return err
	}
	streaming, err := b.connect(leader, false)
	if err != nil {
		return err
	}
	second := &way{lockstepStream, s, streaming}
	b.ways = append(b.ways, &way{lockstepRequests, s, single}, second)
	if b.Signed {
		second.name, second.store = lockstepSigned, b.connectSigned(leader)
	}
	module, _, err := testdata.Canister(canisterName)
	if err == nil {
		_, err = single.Install(ctx, canisterName, module, nil)
	}
	return err
}

func (b *bench) startBare(ctx context.Context) error {
	s, leader, err := b.startCluster(ctx, "bare", b.Bare)
	if err != nil {
		return err
	}
	client, err := b.connect(leader, true)
	b.ways = append(b.ways, &way{bareRaft, s, client})
	return err
}

// startCluster starts replicas that speak Lockstep's client protocol, and returns the leader's address.
func (b *bench) startCluster(ctx context.Context, name string, command []string) (s *system, leader string, err error) {
	cluster, err := localcluster.StartCluster(localcluster.ClusterConfig{Program: command[0], Args: command,
		Extra: []string{"--log-store", b.LogStore},
		Nodes: replicas, Dir: filepath.Join(b.dir, name), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, "", err
	}
	b.closers = append(b.closers, cluster.Close)
	client, err := b.connect(cluster.Members()[0].HTTP, true)
	if err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	err = cluster.WaitReady(ctx, func() bool {
		return slices.ContainsFunc(cluster.Members(), func(m localcluster.Member) bool {
			status, err := client.Status(ctx, m.HTTP)
			leader = m.HTTP
			return err == nil && status.Role == "leader"
		})
	})
	s = &system{written: make([]uint32, b.Keys), entries: func(ctx context.Context) (uint64, error) {
		status, err := client.Status(ctx, leader)
		return status.Raft.Last, err
	}}
	for i := range replicas {
		s.pids = append(s.pids, cluster.Process(i).PID)
		s.addresses = append(s.addresses, cluster.Members()[i].HTTP)
	}
	return s, leader, err
}

func (b *bench) connect(address string, single bool) (canisterStore, error) {
	client, err := node.NewClient(node.ClientConfig{Addresses: []string{address}, Timeout: stepTimeout,
		SingleRequests: single})
	if err == nil {
		b.closers = append(b.closers, func() error { client.Close(); return nil })
	}
	return canisterStore{client}, err
}

// canisterStore calls the kv canister through the Go client.
type canisterStore struct{ *node.Client }

func (c canisterStore) put(ctx context.Context, key string, value []byte) error {
	_, err := reply(c.Update(ctx, canisterName, "put", slices.Concat([]byte(key), []byte("="), value)))
	return err
}

func (c canisterStore) get(ctx context.Context, key string) ([]byte, error) {
	return reply(c.Query(ctx, canisterName, "get", []byte(key)))
}

func reply(r node.Response, err error) ([]byte, error) {
	if err == nil && r.Status != fsm.StatusReplied {
		err = fmt.Errorf("%s: %s", r.Status, r.Text)
	}
	return r.Reply, err
}
