package serve

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

// `cluster fault` talks to `cluster up --faults` over a Unix socket in the user's runtime directory. The protocol is
// JSON values, not HTTP, so that no HTTP request can be routed to it. A connection carries one faultRequest and its
// faultReply. If that reply has Confirm set, the client answers true or hangs up, and a second reply follows.
const maxFaultRequest = 64 << 10

// faultRequest asks to inject Fault, or to heal. The zero value only asks for the state.
type faultRequest struct {
	Inject bool
	Fault  string
	For    time.Duration
	// Heal ends all faults, and End those with the given numbers. Only one of them is set.
	Heal bool
	End  []int
}

type faultReply struct {
	Error   string          `json:"error,omitempty"`
	Confirm *real.LiveFault `json:"confirm,omitempty"`

	Injected *real.LiveFault  `json:"injected,omitempty"`
	Healed   []real.LiveFault `json:"healed,omitzero"`
	Active   []real.LiveFault `json:"active"`
	Replicas []replicaProcess `json:"replicas"`
}

type replicaProcess struct {
	ID   string `json:"id"`
	HTTP string `json:"http"`
	localcluster.ProcessStatus
}

// serveFaults answers `cluster fault` until stop is called.
func serveFaults(live *real.Live) (stop func(), err error) {
	path, err := ctl.LocalPath(ctl.FaultSocket)
	if err != nil {
		return nil, err
	}
	listener, err := ctl.ListenPrivate(path)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			if conn, err := listener.Accept(); err == nil {
				serving.Go(func() { answerFault(ctx, live, conn) })
			} else if !ctxwait.Sleep(ctx, 100*time.Millisecond) { // a lack of descriptors may pass
				return
			}
		}
	})
	return func() {
		cancel()
		listener.Close()
		serving.Wait()
	}, nil
}

// answerFault serves one connection. A client that hangs up cancels a fault that has not taken hold yet.
func answerFault(ctx context.Context, live *real.Live, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	in, out := json.NewDecoder(io.LimitReader(conn, maxFaultRequest)), json.NewEncoder(conn)
	var request faultRequest
	if err := in.Decode(&request); err != nil {
		_ = out.Encode(faultReply{Error: "invalid request: " + err.Error()}) // the client may have hung up
		return
	}
	confirmed := make(chan struct{})
	go func() { // ends with the connection
		defer cancel()
		if yes := false; in.Decode(&yes) == nil && yes {
			close(confirmed)
			_, _ = io.Copy(io.Discard, conn)
		}
	}()
	confirm := func(f real.LiveFault) error {
		if isDisposable(live.Cluster().Path()) {
			return nil
		}
		if err := out.Encode(faultReply{Confirm: &f}); err != nil {
			return err
		}
		select {
		case <-confirmed:
			return nil
		case <-ctx.Done():
			return errors.New("not confirmed")
		}
	}
	_ = out.Encode(carryOut(ctx, live, request, confirm)) // the client may have hung up
}

func carryOut(ctx context.Context, live *real.Live, r faultRequest, confirm func(real.LiveFault) error) faultReply {
	var reply faultReply
	switch {
	case r.Heal:
		reply.Healed = live.Heal()
	case len(r.End) > 0:
		var err error
		if reply.Healed, err = live.End(r.End...); err != nil {
			return faultReply{Error: err.Error()}
		}
	case r.Inject:
		f, err := live.Inject(ctx, r.Fault, r.For, confirm)
		if err != nil {
			return faultReply{Error: err.Error()}
		}
		reply.Injected = &f
	}
	reply.Active = live.Faults()
	for i, m := range live.Cluster().Members() {
		reply.Replicas = append(reply.Replicas, replicaProcess{m.ID, m.HTTP, live.Cluster().Process(i)})
	}
	return reply
}
