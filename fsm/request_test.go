package fsm

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
)

// requesting returns a replica under Rules4 with the puppets a and b.
func requesting(t *testing.T) *replica {
	r := newReplica(t, Config{Engine: newEngine(t, canister.OptSpeed, sharedCache)})
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules4}.Message()), StatusReplied)
	for _, name := range []string{"a", "b"} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: puppet(t, "")}), StatusReplied)
	}
	return r
}

func requestID(name any) RequestID { return sha256.Sum256(fmt.Append(nil, name)) }

// asRequest returns a request for canister a that expires a minute after the replica's time.
func (r *replica) asRequest(name any, s script) Message {
	msg := run("a", s)
	msg.Extra = &MessageExtra{Request: &Request{ID: requestID(name), Expiry: r.state.Time + int64(time.Minute),
		Target: canister.Principal(1)}}
	return msg
}

// after applies a round that is d later than the last.
func (r *replica) after(d time.Duration, messages ...Message) []Result {
	return r.apply(&Round{Time: r.state.Time + int64(d), Messages: messages}).Results
}

func TestRequest_RunsOnce(t *testing.T) {
	r := requesting(t)
	msg := r.asRequest("first", count+replyCount)
	for _, result := range r.after(1, msg, msg) {
		wantNumber(t, result, 1)
	}
	wantNumber(t, r.after(1, msg)[0], 1)
	r = r.restored(r.cfg)
	wantNumber(t, r.after(RequestRetention-time.Second, msg)[0], 1)
	if got := r.after(2*time.Second, msg)[0]; got.Status != StatusRefused || r.state.requests.count != 0 {
		t.Errorf("after its time: %+v, with %d requests remembered", got, r.state.requests.count)
	}
	early := r.asRequest("early", count)
	early.Extra.Request.Expiry += int64(MaxRequestLifetime)
	elsewhere := r.asRequest("elsewhere", count)
	elsewhere.Extra.Request.Target = canister.Principal(2)
	for _, result := range r.after(1, early, elsewhere) {
		wantStatus(t, result, StatusRefused)
	}
	wantNumber(t, r.after(1, r.asRequest("second", count+replyCount))[0], 2)
}

// A request that waits for another canister is remembered past its expiry, and then long enough to be polled.
func TestRequest_PendingAcrossARestore(t *testing.T) {
	r := requesting(t)
	msg := r.asRequest("slow", count+call{to: 2, arg: reply("x"), onReply: replyCount}.script())
	first := r.after(1, msg)[0]
	wantStatus(t, first, StatusPending)
	r = r.restored(r.cfg)
	if again := r.after(time.Hour, msg)[0]; again.Ref != first.Ref {
		t.Errorf("repeated: %+v, first: %+v", again, first)
	}
	r.after(time.Hour)
	wantNumber(t, r.after(RequestRetention, msg)[0], 1)
	if r.after(1); r.state.requests.top != nil || r.state.requests.sum != [4]uint64{} {
		t.Errorf("left over: %+v", r.state.requests)
	}
}

// fill stores n results of a given size, as rounds would.
func (r *replica) fill(n, size int) {
	reply := make([]byte, size)
	for i := range n {
		s := &RequestStatus{Request: Request{ID: requestID(i)}, Result: Result{Status: StatusReplied, Reply: reply},
			Until: r.state.Time + int64(time.Minute) + int64(i)}
		r.state.requests.put(s)
		r.state.requests.total++
		r.requests.add(&r.state.requests, r.state.requests.record(s.Request.ID))
	}
}

func TestRequest_FullTableRefusesAndForgetsNothing(t *testing.T) {
	r := requesting(t)
	r.fill(expiriesPerRound+10, 0)
	r.state.requests.count += MaxRequests - expiriesPerRound - 11 // stands for requests that expire later
	last, extra := r.asRequest("last", count+replyCount), r.asRequest("extra", count+replyCount)
	results := r.after(1, last, extra, last, r.asRequest(0, count))
	wantNumber(t, results[0], 1)
	wantNumber(t, results[2], 1)
	if results[1].Text != TextRequestsFull || results[3].Status != StatusReplied || r.count("a") != 1 {
		t.Errorf("a new request: %+v; a known one: %+v", results[1], results[3])
	}
	extra.Extra.Request.Expiry += int64(2 * time.Minute)
	wantNumber(t, r.after(2*time.Minute, extra)[0], 2)
	if got, want := r.state.requests.count, MaxRequests-expiriesPerRound; got != want {
		t.Errorf("%d requests are remembered, want %d", got, want)
	}
}

// Long results give way in the order of their expiry, on a restored replica too. Their IDs stay.
func TestRequest_LongResultsAreDropped(t *testing.T) {
	r := requesting(t)
	r.fill(16, MaxRequestResultBytes/16)
	r.after(1)
	other, long := r.restored(r.cfg), strings.Repeat("x", shortResultBytes+1)
	for _, r := range []*replica{r, other} {
		wantReply(t, r.after(1, r.asRequest("short", reply(long[1:])))[0], long[1:])
		if r.state.requests.get(requestID(0)).Dropped {
			t.Error("a short result displaces a long one")
		}
		wantReply(t, r.after(1, r.asRequest("long", reply(long)))[0], long)
		results := r.after(1, r.asRequest(0, count), r.asRequest(1, count))
		if !strings.Contains(results[0].Text, "no longer kept") || len(results[1].Reply) == 0 || r.count("a") != 0 {
			t.Errorf("the oldest: %s, the next has %d bytes", results[0].Text, len(results[1].Reply))
		}
		if r.after(2 * time.Minute); r.state.requests.count != 2 || len(r.requests.long) != 1 {
			t.Errorf("%d requests, %d long", r.state.requests.count, len(r.requests.long))
		}
	}
	if r.Latest() != other.Latest() {
		t.Error("the restored replica differs")
	}
}

func TestRequest_TableIsASnapshotAndInTheRoot(t *testing.T) {
	var table requestTable
	seen := map[[4]uint64]bool{}
	var copies []requestTable
	for i := range 100 {
		id := RequestID{2: byte(i * 37)} // all in one leaf
		table.put(&RequestStatus{Request: Request{ID: id}})
		copies, seen[table.sum] = append(copies, table), true
		if i%3 == 0 {
			table.put(&RequestStatus{Request: Request{ID: id}, Until: 1})
			table.remove(id)
		}
	}
	for i, c := range copies {
		var again requestTable
		for _, s := range c.top.appendTo(nil) {
			again.insert(s)
		}
		if again.sum != c.sum || again.count != c.count || len(seen) != len(copies) {
			t.Fatalf("copy %d has changed, or sums repeat", i)
		}
	}
}

// controlled replies whether its caller is a controller: at once, in a query, or in a callback.
const controlled = `(module
  (import "ic0" "msg_caller_size" (func $size (result i32)))
  (import "ic0" "msg_caller_copy" (func $copy (param i32 i32 i32)))
  (import "ic0" "is_controller" (func $is (param i32 i32) (result i32)))
  (import "ic0" "msg_reply_data_append" (func $append (param i32 i32)))
  (import "ic0" "msg_reply" (func $reply))
  (import "ic0" "call_new" (func $new (param i32 i32 i32 i32 i32 i32 i32 i32)))
  (import "ic0" "call_perform" (func $perform (result i32)))
  (memory 1) (data (i32.const 100) "raw_rand") (table 1 funcref) (elem (i32.const 0) $callback)
  (func $answer (export "canister_query now")
    (call $copy (i32.const 0) (i32.const 0) (call $size))
    (i32.store8 (i32.const 50) (i32.add (i32.const 48) (call $is (i32.const 0) (call $size))))
    (call $append (i32.const 50) (i32.const 1)) (call $reply))
  (func $callback (param i32) (call $answer))
  (func (export "canister_update later")
    (call $new (i32.const 0) (i32.const 0) (i32.const 100) (i32.const 8)
      (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))
    (drop (call $perform))))`

func TestFromPage_AnonymousIsNoController(t *testing.T) {
	r := requesting(t)
	module := must(canister.ParseWAT([]byte(controlled)))
	for name, owner := range map[string][]byte{"open": nil, "owned": []byte("owner")} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: module, Caller: owner}), StatusReplied)
		for _, fromPage := range []bool{false, true} {
			want := "1"
			if fromPage && owner == nil {
				want = "0"
			}
			for method, send := range map[string]func(Message) Result{"now": r.one, "later": r.ends} {
				wantReply(t, send(Message{Kind: KindUpdate, Canister: name, Method: method, Caller: owner,
					Extra: &MessageExtra{FromPage: fromPage}}), want)
			}
			query := Query{Canister: name, Method: "now", Caller: owner, FromPage: fromPage}
			wantReply(t, must(r.Query(query)).Result, want)
		}
	}
	for _, msg := range []Message{update(ManagementCanister, "raw_rand", ""), change(KindStop, "open")} {
		msg.Extra = &MessageExtra{FromPage: true}
		wantStatus(t, r.one(msg), StatusRefused)
	}
}

func TestCanisterLogs_KeepTheNewest(t *testing.T) {
	var logs canisterLogs
	for i := range 1000 {
		logs.add(1, int64(i), strings.Repeat("x", 1024-logRecordBytes))
	}
	if got := logs.logs[1].records; len(got) != logBytes/1024 || got[len(got)-1].Index != 999 {
		t.Errorf("%d records", len(got))
	}
	if logs.add(1, 0, strings.Repeat("x", 2*logBytes)); len(logs.logs[1].records) != 1 {
		t.Errorf("%d records after a long one", len(logs.logs[1].records))
	}
}

// BenchmarkFullRequestTable measures what a full table adds to a checkpoint and to a restore.
func BenchmarkFullRequestTable(b *testing.B) {
	r := newReplica(b, Config{})
	r.fill(MaxRequests, 16)
	var stored []storedPart
	b.Run("store", func(b *testing.B) {
		for b.Loop() {
			stored = must(r.state.storeParts())
		}
		b.ReportMetric(float64(len(stored[0].Encoded))/1e6, "MB")
	})
	b.Run("load", func(b *testing.B) {
		for b.Loop() {
			var s State
			if err := s.loadParts(stored); err != nil || s.requests.hash() != r.state.requests.hash() {
				b.Fatal("the loaded table differs: ", err)
			}
			newRequestIndex(&s.requests)
		}
	})
}
