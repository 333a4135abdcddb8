package rounds

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/agent"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
)

// verifyEvery makes the clients verify the certificate's signature in only one of this many responses. Verifying a BLS
// signature costs several times the cluster's work for a call, and the clients share the CPUs with the cluster.
const verifyEvery = 256

// signedStore calls the kv canister over the Internet Computer's interface. It signs every request with Ed25519.
type signedStore struct {
	agent agent.Agent
	calls atomic.Uint64
}

func (b *bench) connectSigned(address string) *signedStore {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxClients}}
	b.closers = append(b.closers, func() error { client.CloseIdleConnections(); return nil })
	return &signedStore{agent: agent.Agent{HTTP: client, URL: "http://" + address,
		Identity: envelope.NewIdentity(envelope.Ed25519, "benchmark")}}
}

func (s *signedStore) sign(t envelope.Type, method string, arg []byte) agent.Request {
	kv := canister.Principal(1)
	return s.agent.Sign(kv, envelope.Content{Type: t, Canister: kv, Method: method, Arg: arg})
}

func (s *signedStore) put(ctx context.Context, key string, value []byte) error {
	request := s.sign(envelope.Call, "put", slices.Concat([]byte(key), []byte("="), value))
	response, err := s.agent.Send(ctx, request)
	if err == nil {
		_, err = response.Result(request.ID, s.calls.Add(1)%verifyEvery == 1)
	}
	return err
}

func (s *signedStore) get(ctx context.Context, key string) ([]byte, error) {
	r, err := s.agent.Send(ctx, s.sign(envelope.Query, "get", []byte(key)))
	if err != nil {
		return nil, err
	}
	if r.Status != "replied" {
		return nil, fmt.Errorf("HTTP status %d: %s%s", r.Code, r.Text, r.RejectMessage)
	}
	return r.Reply.Arg, nil
}
