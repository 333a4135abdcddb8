package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

func newStateReport(h fsm.StateHead) *wire.StateReport {
	out := &wire.StateReport{
		Round:        uint64(h.Round),
		Root:         h.Root.String(),
		Index:        h.Index,
		Time:         h.Time,
		NextSession:  uint64(h.NextSession),
		NextCanister: uint64(h.NextCanister),
		Limits:       h.Limits,
		Rules:        h.Rules,
		Identity:     h.Cluster,
		Parts:        h.Parts,
	}
	for _, p := range h.Sessions {
		out.Sessions = append(out.Sessions, wire.PartReport{Number: uint64(p.Number), Hash: p.Hash.String()})
	}
	for _, c := range h.Canisters {
		out.Canisters = append(out.Canisters, wire.PartReport{
			Number: uint64(c.ID), Name: c.Name, Hash: c.Hash.String(),
		})
	}
	return out
}

func validateRead(r *wire.ReadRequest) error {
	if len(r.Canisters) > MaxPartsRead || len(r.Sessions) > MaxPartsRead || len(r.Pages) > MaxPartsRead ||
		len(r.Nodes) > pagetrie.MaxRefs {
		return fmt.Errorf("%d canisters, %d parts of sessions, %d pages and %d nodes are asked for; at most %d, "+
			"%d, %d and %d are given at once",
			len(r.Canisters), len(r.Sessions), len(r.Pages), len(r.Nodes), MaxPartsRead, MaxPartsRead, MaxPartsRead,
			pagetrie.MaxRefs)
	}
	return nil
}

// readState handles POST /v1/states/{state}/read.
func (s *Server) readState(w http.ResponseWriter, r *http.Request) {
	body, release, err := s.body(w, r, fixedLimit(wire.MaxReadBody))
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer release()
	var request wire.ReadRequest
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := errors.Join(decoder.Decode(&request), validateRead(&request)); err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(fmt.Errorf("request to read a state: %w", err)))
		return
	}
	select {
	case s.queries <- struct{}{}:
		defer func() { <-s.queries }()
	case <-r.Context().Done():
		s.failCall(w, wire.Refused(fmt.Errorf("wait for other queries: %w", r.Context().Err())))
		return
	}
	id, _ := strconv.ParseUint(r.PathValue("state"), 10, 64)
	view, done, found := s.holds.use(id)
	if !found {
		s.noState(w, r)
		return
	}
	defer done()
	reply, err := readView(view, &request)
	if damage := new(pagetrie.Unreadable); errors.As(err, &damage) {
		s.fail(w, http.StatusServiceUnavailable,
			wire.Refused(fmt.Errorf("node %s can't read the state: %w", s.cfg.ID, err)))
		return
	}
	if err != nil {
		s.fail(w, http.StatusBadRequest, wire.Refused(err))
		return
	}
	writeJSON(w, http.StatusOK, reply)
}

func readView(v *fsm.StateView, r *wire.ReadRequest) (*wire.ReadReply, error) {
	out := &wire.ReadReply{}
	for _, id := range r.Canisters {
		if c, found := v.Canister(fsm.CanisterID(id)); found {
			out.Canisters = append(out.Canisters, newCanisterState(v, c))
		}
	}
	for _, part := range r.Sessions {
		out.Sessions = append(out.Sessions, v.Sessions(int(part))...)
	}
	if r.Memory == "" {
		return out, nil
	}
	memory, found := v.Memory(r.Memory)
	if !found {
		return nil, fmt.Errorf("there is no memory %q", r.Memory)
	}
	refs := make([]pagetrie.Ref, len(r.Nodes))
	for i, n := range r.Nodes {
		refs[i] = pagetrie.Ref(n)
	}
	views, err := v.Nodes(memory, refs)
	if err != nil {
		return nil, fmt.Errorf("memory %s: %w", r.Memory, err)
	}
	for i := range views {
		out.Nodes = append(out.Nodes, newTrieNode(&views[i]))
	}
	for _, page := range r.Pages {
		bytes, err := v.Page(memory, page)
		if err != nil {
			return nil, fmt.Errorf("memory %s, %w", r.Memory, err)
		}
		out.Pages = append(out.Pages, bytes)
	}
	return out, nil
}

func newCanisterState(v *fsm.StateView, c fsm.CanisterContents) wire.CanisterState {
	out := wire.CanisterState{Contents: c}
	for _, name := range []string{c.Memory, c.Stable, c.Code} {
		m, _ := v.Memory(name)
		out.Memories = append(out.Memories, wire.MemoryReport{
			Name: name, Size: uint64(m.Size), Pages: uint64(m.Pages.Len()), Root: v.Root(m).String(),
		})
	}
	return out
}

func newTrieNode(v *pagetrie.View) wire.TrieNode {
	n := wire.TrieNode{Kind: v.Kind, Base: v.Base, Shift: v.Shift, Used: v.Used, Keys: v.Keys}
	for i := range v.Hashes {
		n.Hashes = append(n.Hashes, v.Hashes[i][:]...)
	}
	return n
}
