package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// Compiling a module takes seconds, and inside a round it would block all later rounds. The leader therefore asks
// every node to compile the module before proposing it. This is only an optimization: a node that missed the request
// compiles when it applies the round.

// precompile converts the module in msg, if any, to a Wasm binary. It then has all nodes compile the code that the
// message needs, so that its round does not have to.
func (s *Server) precompile(ctx context.Context, rep Replica, msg *fsm.Message) (err error) {
	if hasModule(msg.Kind) {
		if msg.Module, err = canister.ReadModule(msg.Module, fsm.MaxModuleBytes); err != nil {
			return wire.BadRequest("module: %w", err)
		}
	}
	code, needed := rep.Machine().CodeOf(msg)
	if !needed {
		return nil
	}

	// An invalid module is refused before any peer is asked.
	if refusal := rep.Machine().Refusal(code); refusal != "" {
		return wire.BadRequest("module: %s", refusal)
	}
	first := code
	first.Optimize = false
	if err := s.compileEverywhere(ctx, rep, first); err != nil || !code.Optimize {
		return err
	}
	s.optimizeEverywhere(ctx, rep, code)
	return nil
}

// optimizeEverywhere waits for optimized code, which shortens the round of a large upgrade. It leaves half of the
// request's time for that round, which works with any code.
func (s *Server) optimizeEverywhere(ctx context.Context, rep Replica, code fsm.Code) {
	left := s.cfg.RequestTimeout
	if deadline, set := ctx.Deadline(); set {
		left = time.Until(deadline)
	}
	ctx, cancel := context.WithTimeout(ctx, left/2)
	defer cancel()

	logger := s.cfg.Logger.With("canister", code.Canister)
	logger.Info("optimizing the module before its upgrade")
	if err := s.compileEverywhere(ctx, rep, code); err != nil {
		logger.Warn("the upgrade does not wait any longer for optimized code", "why", cmp.Or(ctx.Err(), err))
	}
}

// modulesAnswer is the body of an answer of /v1/modules.
type modulesAnswer struct {
	Module string `json:"module"`
}

// compile handles POST /v1/modules, which compiles a Wasm binary into this node's cache. ?canister=NAME selects that
// canister's limits, and &limits=CHANGES modifies them. With limits and no body, it compiles the canister's current
// module. With &optimize=true it waits for the final code.
func (s *Server) compile(w http.ResponseWriter, r *http.Request) {
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, wire.Refused(err))
		return
	}
	body, release, err := s.body(w, r, s.messageLimit(r, rep, fsm.KindInstall, 0))
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer release()
	values := r.URL.Query()
	code := fsm.Code{Canister: values.Get("canister"), Limits: values.Get("limits"),
		Optimize: values.Get("optimize") == "true"}
	if code.Limits == "" || len(body) > 0 {
		code.Module = body
	}
	if err := rep.AwaitBootstrap(r.Context()); err != nil {
		s.failCall(w, err)
		return
	}
	hash, err := compile(r.Context(), rep, code)
	if err != nil {
		s.failCall(w, err)
		return
	}
	writeJSON(w, http.StatusOK, modulesAnswer{Module: hash})
}

// compile compiles a module on this node. If ctx is done first, the compilation continues in the background.
func compile(ctx context.Context, rep Replica, code fsm.Code) (hash string, err error) {
	type end struct {
		hash string
		err  error
	}
	ended := make(chan end, 1)
	go func() {
		sum, refusal, err := rep.Machine().Compile(code)
		if err != nil {
			err = wire.Refused(err)
		} else if refusal != "" {
			err = wire.BadRequest("module: %s", refusal)
		}
		ended <- end{sum.String(), err}
	}()
	select {
	case e := <-ended:
		return e.hash, e.err
	case <-ctx.Done():
		return "", wire.Refused(fmt.Errorf("the module is still being compiled, try again later: %w",
			context.Cause(ctx)))
	}
}

// stragglerTimeout is the least time that the leader gives the remaining nodes once a majority has compiled a module.
// If the majority took longer, they get as much time again.
const stragglerTimeout = 2 * time.Second

// compileEverywhere compiles code on this node, which must succeed, and on the peers as a best effort. It also
// fails if ctx ends while it waits for the peers.
func (s *Server) compileEverywhere(ctx context.Context, rep Replica, code fsm.Code) error {
	start, peers := time.Now(), s.backend.Peers()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan bool, len(peers))
	var asked sync.WaitGroup
	defer asked.Wait()
	defer cancel()
	for _, peer := range peers {
		if peer.ID != s.cfg.ID {
			asked.Go(func() { answers <- s.askToCompile(ctx, peer, code) })
		}
	}
	if _, err := compile(ctx, rep, code); err != nil {
		return err
	}
	ready, late := 1, (<-chan time.Time)(nil)
	for range len(peers) - 1 {
		if late == nil && ready > len(peers)/2 {
			late = time.After(max(stragglerTimeout, time.Since(start)))
		}
		select {
		case ok := <-answers:
			if ok {
				ready++
			}
		case <-late:
			return nil
		case <-ctx.Done():
			return wire.Refused(fmt.Errorf("other nodes still compile the module, try again later: %w",
				context.Cause(ctx)))
		}
	}
	return nil
}

// askToCompile asks a peer to compile the code, waits for it, and reports whether it succeeded.
func (s *Server) askToCompile(ctx context.Context, peer wire.Peer, code fsm.Code) bool {
	values := url.Values{"canister": {code.Canister}, "limits": {code.Limits}}
	if code.Optimize {
		values.Set("optimize", "true")
	}
	request, err := requestTo(ctx, peer, http.MethodPost, "/v1/modules?"+values.Encode(), code.Module)
	if err == nil {
		var response *http.Response
		if response, err = s.peerClient.Do(request); err == nil {
			_, err = io.Copy(io.Discard, response.Body)
			if err = errors.Join(err, response.Body.Close()); err == nil && response.StatusCode != http.StatusOK {
				err = fmt.Errorf("it answered with HTTP status %d", response.StatusCode)
			}
		}
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("another node did not compile a module ahead of its round", "peer", peer.ID, "err", err)
	}
	return err == nil
}
