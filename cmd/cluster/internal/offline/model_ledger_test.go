package offline

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// ledgerWAT counts how often each numbered write has run.
const ledgerWAT = `(module
  (import "ic0" "msg_arg_data_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (memory 1)
  (func (export "canister_update put") (local $at i32)
    (call $copy (i32.const 2048) (i32.const 0) (i32.const 2))
    (local.set $at (i32.load16_u (i32.const 2048)))
    (i32.store8 (local.get $at) (i32.add (i32.load8_u (local.get $at)) (i32.const 1)))
    (call $append (i32.const 2048) (i32.const 2)) (call $reply))
  (func (export "canister_query all") (call $append (i32.const 0) (i32.const 2048)) (call $reply)))`

// writes maps the number of each write that a state may have to the round that acknowledged it, or to optional. The
// state must have no other write.
type writes map[int]uint64

// optional marks a write with an unknown outcome, or one whose loss was reported.
const optional = math.MaxUint64

// ledger is the model: what clients were told, and which hosts have all of it.
type ledger struct {
	client   *node.Client
	sessions []*node.Session
	issued   map[uint64]bool // session numbers
	next     int
	want     writes
	// holders have every write of want in their folder. No action destroys the last one.
	holders []string
}

func (s *site) openLedger() {
	var err error
	s.client, err = node.NewClient(node.ClientConfig{
		Addresses: addresses("n1", "n2", "n3", "n4", "n5"), Dial: s.net.DialContext, SingleRequests: true,
	})
	s.must(err)
	s.want, s.issued = writes{}, map[uint64]bool{}
	_, err = s.client.Install(s.t.Context(), "ledger", []byte(ledgerWAT), nil)
	s.must(err)
	s.mustWrite(1)
}

// callTimeout allows for several elections.
const callTimeout = 8 * time.Second

// read returns how often each write has run, or nil if no cluster with the canister answers.
func (s *site) read() []byte {
	ctx, cancel := context.WithTimeout(s.t.Context(), callTimeout)
	defer cancel()
	r, err := s.client.Query(ctx, "ledger", "all", nil)
	if err != nil || r.Status != fsm.StatusReplied {
		s.logf("read: %v %s", err, r.Text)
		return nil
	}
	return r.Reply
}

// compare returns the acknowledged writes that a state lacks. A write that must not be there fails the test.
func (s *site) compare(counts []byte) (missing []int) {
	s.t.Helper()
	for number, count := range counts {
		switch round, allowed := s.want[number]; {
		case count > 1:
			s.t.Fatalf("write %d ran %d times", number, count)
		case count == 1 && !allowed:
			s.t.Fatalf("write %d is there, but belongs to another cluster", number)
		case count == 0 && allowed && round != optional:
			missing = append(missing, number)
		}
	}
	return missing
}

// write checks the state and sends n writes, if the cluster serves. It reports whether all were acknowledged.
func (s *site) write(n int) bool {
	s.t.Helper()
	counts := s.read()
	if counts == nil {
		return false
	}
	if missing := s.compare(counts); missing != nil && !s.rolledBack {
		s.t.Fatalf("the acknowledged writes %v are lost", missing)
	}
	var last uint64
	for ; n > 0; n-- {
		round := s.writeOne()
		if round == 0 {
			break
		}
		last = round
	}
	if last > 0 {
		time.Sleep(300 * time.Millisecond) // followers learn of the commit
		s.holders = slices.DeleteFunc(slices.Clone(s.members), func(id string) bool {
			h := s.hosts[id]
			return h.node == nil || h.cluster != s.cluster || h.node.Status().Round < last
		})
		s.logf("acknowledged up to write %d in round %d, held by %v", s.next, last, s.holders)
	}
	return n == 0
}

func (s *site) mustWrite(n int) {
	s.t.Helper()
	for range 2 { // a leader can take ten seconds to notice that a follower is back
		if s.write(n) {
			return
		}
	}
	s.t.Fatalf("the cluster accepts no writes:\n%s", s.ask("status").stdout)
}

// writeOne sends a write in a new or in an old session, and returns the round that acknowledged it, or 0.
func (s *site) writeOne() uint64 {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), callTimeout)
	defer cancel()
	if len(s.sessions) == 0 || s.oneIn(3) {
		session, err := s.client.OpenSession(ctx)
		if err != nil {
			return 0
		}
		if s.issued[session.ID()] && !s.rolledBack {
			s.t.Fatalf("session number %d was issued twice", session.ID())
		}
		s.issued[session.ID()], s.sessions = true, append(s.sessions, session)
	}
	s.next++
	session, arg := pick(s, s.sessions), binary.LittleEndian.AppendUint16(nil, uint16(s.next))
	switch r, err := session.Update(ctx, "ledger", "put", arg); {
	case err != nil:
		s.want[s.next] = optional
		return 0
	case r.Status == fsm.StatusSessionExpired:
		s.sessions = slices.DeleteFunc(s.sessions, func(other *node.Session) bool { return other == session })
		return s.writeOne()
	case r.Status != fsm.StatusReplied || !bytes.Equal(r.Reply, arg):
		s.t.Fatalf("write %d in session %d got the result of another: %s %v", s.next, session.ID(), r.Status, r.Reply)
		return 0
	default:
		s.want[s.next] = r.Round
		return r.Round
	}
}

// upTo returns the writes that the state after a round may have.
func (w writes) upTo(last uint64) writes {
	w = maps.Clone(w)
	maps.DeleteFunc(w, func(_ int, round uint64) bool { return round > last && round != optional })
	return w
}
