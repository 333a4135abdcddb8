package icapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/certificate"
	"github.com/lockstep-raft/lockstep/internal/ic/envelope"
	"github.com/lockstep-raft/lockstep/node/internal/wire"
)

// The tests of package node cover the interface on a running cluster.

// idleLeader has a state, and refuses every message as a full table does.
type idleLeader struct {
	Leader
	machine *fsm.Machine
}

func (idleLeader) RoundTime() time.Time                   { return time.Unix(1, 0) }
func (idleLeader) AwaitBootstrap(context.Context) error   { return nil }
func (idleLeader) WaitLinearizable(context.Context) error { return nil }
func (l idleLeader) View(ctx context.Context, round fsm.RoundNumber) (*fsm.StateView, error) {
	return l.machine.View(ctx, round)
}
func (idleLeader) Precompile(context.Context, *fsm.Message) error { return nil }
func (idleLeader) Submit(context.Context, fsm.Message) (wire.Answer, error) {
	return wire.Answer{Status: fsm.StatusRefused, Text: fsm.TextRequestsFull}, nil
}

// create asks a new cluster with the given rules for a canister.
func create(t *testing.T, rules fsm.Rules) ([]byte, error) {
	return answer(t, bootstrapped(t, rules, 0), nil, envelope.Content{Type: envelope.Call, Expiry: 2e9,
		Canister: []byte{}, Method: "create_canister", Arg: []byte{}})
}

// bootstrapped returns the state of a new cluster, whose time of rounds is at.
func bootstrapped(t *testing.T, rules fsm.Rules, at time.Duration) *fsm.Machine {
	m, err := fsm.New(fsm.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	charter := fsm.Charter{Cluster: fsm.ClusterIdentity{1}, Rules: rules}
	if _, err := m.ApplyRound(1, &fsm.Round{Time: int64(at), Messages: []fsm.Message{charter.Message()}}); err != nil {
		t.Fatal(err)
	}
	return m
}

// answer sends a request to the subnet, whose leader has the state m.
func answer(t *testing.T, m *fsm.Machine, sender *envelope.Identity, c envelope.Content) ([]byte, error) {
	e, _ := sender.Sign(c)
	route, _ := RouteOf("/api/" + map[envelope.Type]string{envelope.Call: "v4", envelope.ReadState: "v3"}[c.Type] +
		"/subnet/" + canister.PrincipalText(subnetID()) + "/" + string(c.Type))
	r, err := route.Parse(envelope.Marshal(e), false)
	if err != nil {
		t.Fatal(err)
	}
	return new(Service).Answer(t.Context(), idleLeader{machine: m}, r)
}

func TestCallUnderOlderRules(t *testing.T) {
	body, err := create(t, fsm.Rules3)
	if text := string(body); !strings.Contains(text, "has rule set 3") || !strings.Contains(text, "restart every") {
		t.Errorf("%q, %v", body, err)
	}
}

// The state does not remember this refusal, so it must not be certified.
func TestFullTableIsTooManyRequests(t *testing.T) {
	body, err := create(t, fsm.Rules4)
	if status, ok := errors.AsType[*wire.StatusError](err); !ok || status.Code != http.StatusTooManyRequests {
		t.Errorf("%q, %v", body, err)
	}
}

func TestRouteOf(t *testing.T) {
	for path, want := range map[string]bool{
		"/api/v2/status": true, "/api/v2/canister/x/call": true, "/api/v3/subnet/x/read_state": true,
		"/api/v3/status": false, "/api/v4/canister/x/query": false, "/api/v23/canister/x/call": false,
		"/api/v/canister/x/call": false, "/api/v2/canister/x/call/more": false, "/api/v2/users/x/y": false,
		"/v1": false,
	} {
		if _, got := RouteOf(path); got != want {
			t.Errorf("%s: %v", path, got)
		}
	}
}

// Calls that arrive during a signature share the next one, and see only their own status.
func TestCertifierBatches(t *testing.T) {
	var c certifier
	var calls sync.WaitGroup
	certificates := make([][]byte, 8)
	c.signing.Lock()
	for i := range certificates {
		calls.Go(func() {
			certificates[i] = c.certify(envelope.Hash{byte(i)}, certificate.Text(fmt.Sprint("secret ", i)), int64(i))
		})
	}
	for arrived := false; !arrived; runtime.Gosched() {
		c.mu.Lock()
		arrived = c.open != nil && len(c.open.statuses) == len(certificates)
		c.mu.Unlock()
	}
	c.signing.Unlock()
	calls.Wait()
	for i, encoded := range certificates {
		tree, err := certificate.Verify(encoded)
		if err != nil {
			t.Fatal(err)
		}
		id := envelope.Hash{byte(i)}
		own, _ := tree.Lookup("request_status", string(id[:]))
		time, _ := tree.Lookup("time")
		if string(own) != fmt.Sprint("secret ", i) || time[0] != 7 || strings.Count(string(encoded), "secret") != 1 ||
			!strings.HasSuffix(string(encoded), string(certificates[0][len(certificates[0])-48:])) {
			t.Errorf("certificate %d: %q", i, encoded)
		}
	}
}

func TestDroppedResultIsDone(t *testing.T) {
	tree := statusTree(&fsm.RequestStatus{Result: fsm.Result{Status: fsm.StatusReplied}, Dropped: true})
	status, _ := tree.Lookup("status")
	if _, hasReply := tree.Lookup("reply"); string(status) != "done" || hasReply {
		t.Errorf("status %q, has a reply: %v", status, hasReply)
	}
}

// The replicas' clocks were a year ahead for one round, and have been corrected.
func TestExpiryAfterAClockJump(t *testing.T) {
	const year, jump, client = 365 * 24 * time.Hour, "time of rounds is 8759h59m59s ahead", "check the client's clock"
	call := envelope.Content{Type: envelope.Call, Canister: []byte{}, Method: "create_canister", Arg: []byte{}}
	read := envelope.Content{Type: envelope.ReadState, Paths: envelope.Paths{{envelope.Blob("time")}}}
	for name, test := range map[string]struct {
		request        envelope.Content
		rounds, expiry time.Duration
		cause          string
	}{
		"a call with the right time":     {call, year, 4 * time.Minute, jump},
		"a read with the time of rounds": {read, year, year + 4*time.Minute, jump},
		"a call with neither time":       {call, year, time.Hour, client},
		"no jump":                        {call, time.Second, time.Hour, client},
	} {
		test.request.Expiry = uint64(test.expiry)
		_, err := answer(t, bootstrapped(t, fsm.Rules4, test.rounds), node(), test.request)
		if text := fmt.Sprint(err); !strings.HasPrefix(text, "Invalid request expiry: ") ||
			!strings.Contains(text, test.cause) || strings.Contains(text, jump) && strings.Contains(text, client) {
			t.Errorf("%s: got %q, want the cause %q", name, text, test.cause)
		}
	}
}
