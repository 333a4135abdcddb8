package rounds

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/chaos/internal/child"
	"github.com/lockstep-raft/lockstep/chaos/localcluster"
)

// startEtcd starts three etcd members with default settings. It does nothing if Config.Etcd is empty.
func (b *bench) startEtcd(ctx context.Context) error {
	if b.Etcd == "" {
		return nil
	}
	members := localcluster.Manifest{Nodes: []localcluster.Member{{ID: "e1"}, {ID: "e2"}, {ID: "e3"}}}
	ports, err := localcluster.ReserveNewPorts(&members)
	if err != nil {
		return err
	}
	defer ports.Close()
	s := &system{written: make([]uint32, b.Keys)}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	for _, m := range members.Nodes {
		p, err := child.Start(child.Config{Program: b.Etcd, Args: b.etcdFlags(m, members.Nodes), Log: filepath.Join(b.dir, m.ID+".log")})
		if err != nil {
			return fmt.Errorf("start etcd: %w", err)
		}
		go func() { fail(fmt.Errorf("it has ended: %s", p.Words().Reason())) }()
		s.pids, b.closers = append(s.pids, p.PID), append(b.closers, func() error { return p.End(syscall.SIGKILL) })
	}
	gateway, err := b.etcdLeader(ctx, members.Nodes)
	if err != nil {
		return fmt.Errorf("start etcd: %w", err)
	}
	conn, err := dialGRPC(gateway.address)
	if err != nil {
		return err
	}
	b.closers, b.ways = append(b.closers, conn.close), append(b.ways, &way{etcdHTTP, s, gateway}, &way{etcdGRPC, s, etcdService{conn}})
	if b.stateMB > 0 {
		return etcdService{conn}.fill(ctx, s)
	}
	return nil
}

func (b *bench) etcdFlags(m localcluster.Member, all []localcluster.Member) []string {
	var initial []string
	for _, other := range all {
		initial = append(initial, other.ID+"=http://"+other.Raft)
	}
	return []string{b.Etcd, "--name", m.ID, "--data-dir", filepath.Join(b.dir, m.ID), "--initial-cluster", strings.Join(initial, ","),
		"--listen-peer-urls", "http://" + m.Raft, "--initial-advertise-peer-urls", "http://" + m.Raft,
		"--listen-client-urls", "http://" + m.HTTP, "--advertise-client-urls", "http://" + m.HTTP}
}

// etcdLeader waits until an etcd member reports that it is the leader.
func (b *bench) etcdLeader(ctx context.Context, members []localcluster.Member) (etcdGateway, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxClients}}
	for i := 0; ctx.Err() == nil; i++ {
		var status struct {
			Header struct {
				Member string `json:"member_id"`
			}
			Leader, Version string
		}
		g := etcdGateway{client, members[i%len(members)].HTTP}
		if g.post(ctx, "maintenance/status", etcdPair{}, &status) == nil && status.Leader == status.Header.Member {
			b.result.Etcd = status.Version
			return g, nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return etcdGateway{}, context.Cause(ctx)
}

// etcdGateway calls etcd through its JSON gateway.
type etcdGateway struct {
	client  *http.Client
	address string
}

type etcdPair struct {
	Key   []byte `json:"key,omitempty"`
	Value []byte `json:"value,omitempty"`
}

func (g etcdGateway) post(ctx context.Context, path string, in etcdPair, out any) error {
	return postJSON(ctx, g.client, "http://"+g.address+"/v3/"+path, exchange{in, out})
}

func (g etcdGateway) put(ctx context.Context, key string, value []byte) error {
	return g.post(ctx, "kv/put", etcdPair{[]byte(key), value}, &struct{}{})
}

func (g etcdGateway) get(ctx context.Context, key string) ([]byte, error) {
	var found struct{ Kvs [1]etcdPair }
	err := g.post(ctx, "kv/range", etcdPair{Key: []byte(key)}, &found)
	return found.Kvs[0].Value, err
}

// etcdService calls etcd over gRPC.
type etcdService struct{ conn *grpcConn }

// Numbers of fields in etcd's rpc.proto and kv.proto.
const (
	requestKey, putValue              = 1, 2
	rangeKvs, kvValue                 = 2, 5
	txnSuccess, opPut                 = 2, 2
	watchCreate, watchEvents, eventKv = 1, 11, 2
)

// txnKeys is the number of puts in a transaction of the fill. They fit into one HTTP/2 frame of 16 KiB.
const txnKeys = 48

// fill gives all of the system's keys their initial values.
func (s etcdService) fill(ctx context.Context, sys *system) error {
	txns, ctx := errgroup.WithContext(ctx)
	txns.SetLimit(16)
	for first := 0; first < len(sys.written) && ctx.Err() == nil; first += txnKeys {
		var txn []byte
		for key := first; key < min(first+txnKeys, len(sys.written)); key++ {
			txn = appendField(txn, txnSuccess, appendField(nil, opPut, putRequest(sys.entry(key))))
		}
		txns.Go(func() error {
			if _, err := s.conn.call(ctx, "/etcdserverpb.KV/Txn", txn); err != nil {
				return fmt.Errorf("fill etcd: %w", err)
			}
			return nil
		})
	}
	return txns.Wait()
}

func putRequest(key string, value []byte) []byte {
	return appendField(appendField(nil, requestKey, []byte(key)), putValue, value)
}

func (s etcdService) put(ctx context.Context, key string, value []byte) error {
	_, err := s.conn.call(ctx, "/etcdserverpb.KV/Put", putRequest(key, value))
	return err
}

func (s etcdService) get(ctx context.Context, key string) ([]byte, error) {
	answer, err := s.conn.call(ctx, "/etcdserverpb.KV/Range", appendField(nil, requestKey, []byte(key)))
	return field(field(answer, rangeKvs), kvValue), err
}

// watch uses a connection of its own, as a poll of Lockstep does.
func (s etcdService) watch(ctx context.Context, key string, got func([]byte)) error {
	conn, err := dialGRPC(s.conn.conn.RemoteAddr().String())
	if err != nil {
		return err
	}
	defer conn.close()

	request := appendField(nil, watchCreate, appendField(nil, requestKey, []byte(key)))
	err = conn.stream(ctx, "/etcdserverpb.Watch/Watch", request, func(response []byte) {
		got(field(field(field(response, watchEvents), eventKv), kvValue))
	})
	if ctx.Err() != nil {
		return nil
	}
	return err
}
