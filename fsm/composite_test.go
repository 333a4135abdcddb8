package fsm

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
)

// composer returns a puppet whose method run is a composite query. Its query certified replies whether it has a data
// certificate, and certificate replies that certificate's size.
func composer(t testing.TB) []byte {
	return editedPuppet(t, "canister_update run", "canister_composite_query run",
		"(memory 2)", `(import "ic0" "data_certificate_present" (func $present (result i32)))
			(import "ic0" "data_certificate_size" (func $size (result i32))) (memory 2)`,
		";; more", `(func (export "canister_query certified") (call $answer (i64.extend_i32_u (call $present))))
			(func (export "canister_query certificate") (call $answer (i64.extend_i32_u (call $size))))`)
}

// compose queries the method run of the canister named a.
func (r *replica) compose(s script) Result {
	return must(r.Query(Query{Canister: "a", Method: "run", Arg: []byte(s)})).Result
}

// through returns a script that nests one call for each callee. The innermost replies "end".
func through(callees ...CanisterID) script {
	if len(callees) == 0 {
		return reply("end")
	}
	return ask(callees[0], through(callees[1:]...))
}

func TestCompositeQuery_Depth(t *testing.T) {
	old := underRules(t, Rules4, composer(t), "a", "b", "c", "d")
	wantReply(t, old.compose(through(1)), "end")
	wantNumber(t, old.compose(through(1, 1)), codeTransient)
	wantReply(t, old.compose(through(2, 3, 4, 1, 2, 3, 4)), "end")

	r := underRules(t, Rules5, composer(t), "a", "b", "c", "d")
	wantRejected(t, r.compose(through(1, 1, 1, 1, 1, 1, 1)), codeError, "nested too deeply: the limit is 6")
	wantReply(t, r.compose(through(1, 1, 1, 1, 1, 1)), "end")
	wantReply(t, r.compose(through(2, 3, 4, 1, 2, 3, 4)), "end")
	wantRejected(t, r.compose(through(2, 3, 4, 1, 2, 3, 4, 1)), codeError, "nested too deeply")
	// Depth counts nested calls, not successive ones.
	wantReply(t, r.compose(call{to: 1, arg: through(1, 1, 1, 1, 1), onReply: through(1, 1, 1, 1, 1, 1)}.script()), "end")
}

// From Rules5 on, a callback that traps is undone and cleaned up, and the remaining calls are made.
func TestCompositeQuery_AfterATrap(t *testing.T) {
	then := func(onReply, clean script) script {
		return call{to: 2, arg: reply(""), onReply: onReply, clean: clean}.script()
	}
	old, r := underRules(t, Rules4, composer(t), "a", "b"), underRules(t, Rules5, composer(t), "a", "b")
	for name, c := range map[string]struct {
		calls script
		count uint64
	}{
		"no cleanup":                 {calls: then(count+trap, ""), count: 1},
		"a cleanup":                  {calls: then(count+trap, count+count), count: 3},
		"a cleanup that traps":       {calls: then(count+trap, count+trap), count: 1},
		"a cleanup cannot reply":     {calls: then(trap, count+reply("")), count: 1},
		"earlier steps stay":         {calls: then(count, "") + then(trap, count) + then(count+trap, count), count: 4},
		"its calls are dropped":      {calls: then(then(reply(""), "")+trap, ""), count: 1},
		"a reject callback's trap":   {calls: call{to: 9, onReject: trap, clean: count}.script(), count: 2},
		"after the memory has grown": {calls: script(strings.Repeat(string(then(then("", script(make([]byte, 20_000)))+trap, "")), 2)), count: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := count + c.calls + then(replyCount, "")
			wantStatus(t, old.compose(s), StatusTrapped)
			wantNumber(t, r.compose(s), c.count)
		})
	}
	wantStatus(t, r.compose(then(trap, count)), StatusTrapped)
	wantStatus(t, r.compose(then(trap, "")+then("", "")), StatusNoReply)
	wantNumber(t, r.compose(replyCount), 0)
}

// Undoing a trap repeats the earlier steps. They count against the fuel limit again, so that it bounds the work.
func TestCompositeQuery_UndoingCostsFuel(t *testing.T) {
	r := underRules(t, Rules5, composer(t), "a", "b")
	work := script(strings.Repeat(string(count), 5000))
	s := work + call{to: 2, arg: reply(""), onReply: trap}.script() + ask(2, reply("end"))
	limit := r.compose(work+reply("")).Fuel * 3 / 2
	wantReply(t, r.compose(s), "end")
	wantStatus(t, r.one(Message{Kind: KindLimits, Canister: "a", Arg: fmt.Appendf(nil, "Fuel=%d", limit)}), StatusReplied)
	wantStatus(t, r.compose(s), StatusTrapped)
}

func TestCompositeQuery_CounterLeavesOutCallees(t *testing.T) {
	for rules, counted := range map[Rules]bool{Rules4: true, Rules5: false} {
		r := underRules(t, rules, composer(t), "a", "b")
		spent := func(work script) uint64 {
			got := r.compose(call{to: 2, arg: work + reply(""), onReply: replySpent}.script())
			wantStatus(t, got, StatusReplied)
			return binary.LittleEndian.Uint64(got.Reply)
		}
		if idle, busy := spent("    "), spent(count+count+count+count); (busy != idle) != counted {
			t.Errorf("rule set %d: the counter is %d after an idle callee, and %d after a busy one", rules, idle, busy)
		}
	}
}

func TestCompositeQuery_CalleesHaveNoCertificate(t *testing.T) {
	of := func(id CanisterID, method string) script {
		return call{to: id, method: method, onReply: replyArg, onReject: replyCode}.script()
	}
	wantNumber(t, underRules(t, Rules4, composer(t), "a", "b").compose(of(2, "certified")), 1)
	r := underRules(t, Rules5, composer(t), "a", "b")
	wantNumber(t, r.compose(of(2, "certified")), 0)
	wantNumber(t, r.compose(of(2, "certificate")), codeError)
	wantNumber(t, r.compose(of(1, "certified")), 0)
	wantNumber(t, r.compose(ask(2, of(1, "certified"))), 0)
}

func TestTransform_HasNoCertificate(t *testing.T) {
	for rules, present := range map[Rules]uint64{Rules4: 1, Rules5: 0} {
		r := underRules(t, rules, composer(t), "a")
		o := Outcall{Key: CallKey{From: 1}, Request: &HTTPRequest{MaxResponseBytes: 100, transforms: true, transform: "certified"}}
		if got := must(r.Transform(o, &HTTPResponse{})); binary.LittleEndian.Uint64(got.Reply) != present {
			t.Errorf("rule set %d: data_certificate_present gives %v, want %d", rules, got.Reply, present)
		}
	}
}
