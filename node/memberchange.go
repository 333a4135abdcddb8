package node

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"

	"github.com/lockstep-raft/lockstep/node/internal/roster"
	"github.com/lockstep-raft/lockstep/node/link"
)

// MemberChange is the body of POST /v1/members.
type MemberChange struct {
	// Action is add, remove, replace, demote or move.
	Action string `json:"action"`
	// ID names the member; with replace the new one.
	ID string `json:"id"`
	// Raft and HTTP are where the others reach it from now on, for add, replace and move. Empty leaves a member where it is.
	Raft string `json:"raft,omitempty"`
	HTTP string `json:"http,omitempty"`
	// Old is the member that is replaced; empty means ID itself, which gets a new disk.
	Old string `json:"old,omitempty"`
}

// MembersReport is the body of the answers of /v1/members.
type MembersReport struct {
	Cluster string         `json:"cluster"`
	Leader  string         `json:"leader"`
	Members []MemberReport `json:"members"`
	// Waits says what the change that is under way waits for.
	Waits string `json:"waits,omitempty"`
}

// MemberReport is one member.
type MemberReport struct {
	PeerReport
	Voter bool `json:"voter"`
	// Change is joining, leaving, resigning or replacing while that is under way. Replaces is the member that leaves for this one.
	Change   string `json:"change,omitempty"`
	Replaces string `json:"replaces,omitempty"`
}

// Limits of a change. Two escaped addresses and two names fit into what a checkpoint stores of a server.
const (
	maxChangeBytes  = 4 << 10
	maxAddressBytes = 260
)

// validateChange reports all problems of a membership change.
func validateChange(c MemberChange) error {
	var errs []error
	if err := link.ValidateID(c.ID); err != nil {
		errs = append(errs, fmt.Errorf("id: %w", err))
	}
	placed := c.Raft != "" || c.HTTP != ""
	switch c.Action {
	case roster.Add, roster.Replace, roster.Move:
	case roster.Remove, roster.Demote:
		if placed {
			errs = append(errs, fmt.Errorf("%s takes no addresses", c.Action))
		}
	default:
		errs = append(errs, fmt.Errorf("action is %q, must be add, remove, replace, demote or move", c.Action))
	}
	if c.Old != "" && c.Action != roster.Replace {
		errs = append(errs, errors.New("only replace takes an old member"))
	}
	if placed || c.Action == roster.Move {
		errs = append(errs, validateReachable(c.Raft), validateReachable(c.HTTP))
	}
	if placed && c.Raft == c.HTTP {
		errs = append(errs, fmt.Errorf("the Raft port and the client port are both %s", c.Raft))
	}
	return errors.Join(errs...)
}

var plainHost = regexp.MustCompile(`^[\w.-]+$`)

// validateReachable refuses what another machine cannot dial.
func validateReachable(address string) error {
	if len(address) > maxAddressBytes {
		return fmt.Errorf("an address has %d bytes, at most %d are possible", len(address), maxAddressBytes)
	}
	if err := validateAddress(address, 1); err != nil {
		return fmt.Errorf("address %w", err)
	}
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); ip.IsUnspecified() || ip.Zone() != "" || err != nil && !plainHost.MatchString(host) {
		return fmt.Errorf("address %q: name the host at which the other replicas reach it", address)
	}
	return nil
}

// ChangeMembers begins a change of the members. Only the leader does. When it returns, the intent is committed, and whoever leads carries it out. OutcomeOf says
// of an error whether the change may have begun.
func (n *Node) ChangeMembers(ctx context.Context, c MemberChange) (MembersReport, error) {
	if err := validateChange(c); err != nil {
		return MembersReport{}, refused(bad("%w", err))
	}
	r, err := n.leading()
	if err == nil {
		err = r.waitLinearizable(ctx)
	}
	if err != nil {
		return MembersReport{}, refused(err)
	}
	if !r.members.Hello().Settled && r.machine.Status().Rules != 0 {
		return MembersReport{}, refused(errors.New("the cluster has no identity yet: try again"))
	}
	request := roster.Request{Action: c.Action, ID: c.ID, Place: roster.Place{Raft: c.Raft, HTTP: c.HTTP}, Old: cmp.Or(c.Old, c.ID)}
	if _, known := n.peers.peer(c.ID); !known && (c.Action == roster.Add || request.Old != c.ID) && c.Raft == "" && n.server != nil {
		return MembersReport{}, refused(bad("%s is new and needs its addresses: %s=RAFTHOST:PORT,HTTPHOST:PORT", c.ID, c.ID))
	}
	if err := r.members.Change(ctx, request); err != nil {
		return MembersReport{}, err
	}
	return r.members.membersReport(), nil
}

// members is GET /v1/members: as of everything that was acknowledged before.
func (s *server) members(w http.ResponseWriter, r *http.Request) {
	rep, err := s.backend.Serving()
	if err != nil {
		s.failCall(w, refused(err))
		return
	}
	s.readLinearizable(w, r, "members", func(apiMachine) any { return rep.Members() })
}

// changeMembers is POST /v1/members.
func (s *server) changeMembers(w http.ResponseWriter, r *http.Request) {
	body, release, err := s.body(w, r, maxChangeBytes)
	if err != nil {
		s.failCall(w, err)
		return
	}
	defer release()
	var change MemberChange
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&change); err != nil {
		s.failCall(w, bad(`the body must be JSON such as {"action":"remove","id":"n3"}: %w`, err))
		return
	}
	if rep, err := s.backend.Serving(); err == nil && !rep.IsLeader() {
		s.pass(w, r, "members", body)
		return
	}
	switch report, err := s.backend.ChangeMembers(r.Context(), change); {
	case err == nil:
		writeJSON(w, http.StatusOK, report)
	case OutcomeOf(err) == OutcomeUnknown:
		s.fail(w, http.StatusGatewayTimeout, fmt.Errorf("%w; the change may have begun: send it again", err))
	default:
		s.failCall(w, err)
	}
}

// Members asks for the members, as of everything that was acknowledged before.
func (c *Client) Members(ctx context.Context) (out MembersReport, err error) {
	err = c.exchange(ctx, call{method: http.MethodGet, path: "/v1/members", repeatable: true, reads: true}, &out)
	return out, err
}

// ChangeMembers begins a change of the members, as Node.ChangeMembers does. It is tried again until ctx ends. Members tells when it is carried out.
func (c *Client) ChangeMembers(ctx context.Context, change MemberChange) (out MembersReport, err error) {
	if err := validateChange(change); err != nil {
		return out, err
	}
	body, _ := json.Marshal(change) // it has only texts
	err = c.exchange(ctx, call{path: "/v1/members", body: body, repeatable: true}, &out)
	return out, err
}
