package sender

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
)

// script is a Line whose updates end as its letters say: replied, lost, or with an expired session.
type script struct {
	ends     string
	refusals int // of the next attempts to open a session
	sessions fsm.SessionID
	calls    []string
	requests []fsm.RequestID
	status   fsm.Status
}

func (s *script) Pause(time.Duration) bool       { return s.ends != "" }
func (s *script) BackOff() bool                  { return s.ends != "" }
func (s *script) Query(fsm.Query, history.Class) { s.calls = append(s.calls, "query") }
func (s *script) Duplicate(fsm.Message)          { s.calls = append(s.calls, "again") }

func (s *script) Result() fsm.Result { return fsm.Result{Status: s.status} }

func (s *script) SendSigned(r *Request) bool {
	s.requests = append(s.requests, r.Message().Extra.Request.ID)
	_, answered := s.Update(r.Message())
	return answered
}

func (s *script) OpenSession() fsm.SessionID {
	if s.refusals > 0 {
		s.refusals--
		return 0
	}
	s.sessions++
	return s.sessions
}

func (s *script) Update(m fsm.Message) (fsm.Status, bool) {
	status, answered := map[byte]fsm.Status{'r': fsm.StatusReplied, 'e': fsm.StatusSessionExpired}[s.ends[0]]
	s.ends, s.calls = s.ends[1:], append(s.calls, fmt.Sprintf("%d.%d", m.Session, m.Sequence))
	s.status = status
	return status, answered
}

// A message keeps its session and number until it has a result, and no other message gets them.
func TestSessionsAndTries(t *testing.T) {
	for ends, want := range map[string]string{
		"rr":      "1.1 again 1.2 again",
		"llr":     "1.1 1.1 1.1 again",
		"llllllr": "1.1 1.1 1.1 1.1 1.1 1.1 1.2 again",
		"rer":     "1.1 again 1.2 2.1 again",
		"l":       "1.1",
	} {
		line := &script{ends: ends}
		c := Client{Work: &Work{Spec: plan.Workload{Duplicates: 1}}, Line: line, Random: rand.New(rand.NewPCG(1, 2)),
			Next: func() workload.Message { return workload.Message{Canister: "kv", Method: "put"} }}
		if err := c.Run(); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(line.calls, " "); got != want {
			t.Errorf("%s: sent %q, want %q", ends, got, want)
		}
	}
}

func TestRefusedSessionDropsNoMessage(t *testing.T) {
	line, taken := &script{ends: "r", refusals: 2}, 0
	c := Client{Work: &Work{}, Line: line, Random: rand.New(rand.NewPCG(1, 2)), Next: func() workload.Message {
		taken++
		return workload.Message{Canister: "kv", Method: "put"}
	}}
	if err := c.Run(); err != nil || taken != 1 {
		t.Errorf("%d messages were taken from the workload to send one; error %v", taken, err)
	}
}

// A signed call keeps its ID in retries and duplicates, and an equal call gets another ID.
func TestSignedCallsKeepTheirID(t *testing.T) {
	line := &script{ends: "llrrrr"}
	c := Client{Work: &Work{Spec: plan.Workload{Duplicates: 1}}, Line: line, Random: rand.New(rand.NewPCG(1, 2)),
		Next: func() workload.Message { return workload.Message{Canister: "kv", Method: "put", Signer: "p256"} }}
	if err := c.Run(); err != nil {
		t.Fatal(err)
	}
	first, second := line.requests[0], line.requests[5]
	want := []fsm.RequestID{first, first, first, first, second, second}
	if first == second || !slices.Equal(line.requests, want) || line.sessions != 0 {
		t.Errorf("sent %x, and opened %d sessions", line.requests, line.sessions)
	}
}
