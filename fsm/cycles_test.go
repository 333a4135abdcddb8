package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// puppets4 is like puppets under the newest rules.
func puppets4(t testing.TB, names ...string) *replica {
	t.Helper()
	r := puppets(t)
	wantStatus(t, r.one(testBootstrap.Message()), StatusReplied)
	for _, name := range names {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: puppet4(t, "")}), StatusReplied)
	}
	return r
}

// underRules returns a new cluster of one replica under rules, with a canister of the module for each name.
func underRules(t testing.TB, rules Rules, module []byte, names ...string) *replica {
	t.Helper()
	r := puppets(t)
	wantStatus(t, r.one(Charter{Cluster: testBootstrap.Cluster, Rules: rules}.Message()), StatusReplied)
	for _, name := range names {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: module}), StatusReplied)
	}
	return r
}

// wantCycles checks the changes of the first canisters' balances, and that nothing but burned is missing.
func (r *replica) wantCycles(burned uint64, changes ...int64) {
	r.t.Helper()
	for i, change := range changes {
		if got := r.state.canister(CanisterID(i + 1)).Cycles; got != (Cycles{Lo: uint64(InitialCycles + change)}) {
			r.t.Errorf("canister %d has %s cycles, want a change of %d", i+1, got, change)
		}
	}
	if got := r.Status().Cycles; !got.Conserved() || got.Burned != (Cycles{Lo: burned}) || !got.InFlight.IsZero() {
		r.t.Errorf("%s; want %d burned and none in flight", got, burned)
	}
}

// pay calls a canister with 100 cycles and replies the refund.
func pay(to CanisterID, arg script) script {
	return attach(100) + call{to: to, arg: arg, onReply: replyRefund, onReject: replyRefund}.script()
}

func managing(t testing.TB, method, text string, then script) script {
	return call{method: method, arg: script(candidArg(t, method, "(record { "+text+" })")), onReply: then, onReject: then}.script()
}

func TestCycles_FollowEveryPathOfACall(t *testing.T) {
	self := func(then script) script { return call{to: 2, arg: reply(""), onReply: then}.script() }
	for name, c := range map[string]struct {
		script         script
		refund, burned uint64
		a, b           int64
	}{
		"nothing accepted":           {script: pay(2, reply("")), refund: 100},
		"accepted twice":             {script: pay(2, accept(30)+accept(5)+reply("")), refund: 65, a: -35, b: 35},
		"more accepted than sent":    {script: pay(2, accept(500)+reply("")), a: -100, b: 100},
		"accepted and rejected":      {script: pay(2, accept(30)+reject("")), refund: 70, a: -30, b: 30},
		"accepted without a reply":   {script: pay(2, accept(30)), refund: 70, a: -30, b: 30},
		"accepted before a trap":     {script: pay(2, accept(30)+burn(7)+trap), refund: 100},
		"accepted in a callback":     {script: pay(2, accept(10)+self(accept(20)+reply(""))), refund: 70, a: -30, b: 30},
		"a callback traps":           {script: pay(2, accept(10)+self(accept(20)+trap)), refund: 90, a: -10, b: 10},
		"a callback after the reply": {script: pay(2, self(accept(20))+reply("")), refund: 100},
		"passed on":                  {script: pay(2, accept(100)+attach(40)+ask(1, accept(40)+reply(""))), a: -60, b: 60},
		"burned":                     {script: burn(3) + pay(2, burn(4)+reply("")), refund: 100, burned: 7, a: -3, b: -4},
		"no such canister":           {script: pay(9, ""), refund: 100},
		"no such method":             {script: attach(100) + call{to: 2, method: "x", onReject: replyRefund}.script(), refund: 100},
		"unused by management":       {script: attach(100) + call{method: "raw_rand", onReply: replyRefund}.script(), refund: 100},
		"deposited":                  {script: attach(100) + managing(t, "deposit_cycles", id(2), replyRefund), a: -100, b: 100},
		"deposited nowhere":          {script: attach(100) + managing(t, "deposit_cycles", id(9), replyRefund), refund: 100},
		"given to a new canister":    {script: attach(100) + managing(t, "create_canister", "", replyRefund), a: -100},
		"a refused creation": {refund: 100, script: attach(100) +
			managing(t, "create_canister", "settings = opt record { compute_allocation = opt 101 }", replyRefund)},
		"a provisional creation": {refund: 100, script: attach(100) +
			managing(t, "provisional_create_canister_with_cycles", "amount = opt 5", replyRefund)},
		"a top-up": {refund: 100, b: 5, script: attach(100) +
			managing(t, "provisional_top_up_canister", id(2)+"; amount = 5", replyRefund)},
	} {
		t.Run(name, func(t *testing.T) {
			r := puppets4(t, "a", "b")
			wantNumber(t, r.ends(run("a", c.script)), c.refund)
			r.wantCycles(c.burned, c.a, c.b)
		})
	}
}

// From Rules5 on, the refund is what remains when the answering execution ends. Later callbacks find nothing.
func TestCycles_AfterTheAnswer(t *testing.T) {
	later := call{to: 2, arg: reply(""), onReply: accept(20)}.script()
	for name, c := range map[string]struct {
		callee    script
		accepted5 int64
	}{
		"after a reply":        {callee: reply("") + accept(30), accepted5: 30},
		"after a reject":       {callee: reject("") + accept(500), accepted5: 100},
		"before a trap":        {callee: reply("") + accept(30) + trap},
		"in a later callback":  {callee: reply("") + accept(30) + later, accepted5: 30},
		"answered by callback": {callee: call{to: 2, arg: reply(""), onReply: reply("") + accept(30)}.script(), accepted5: 30},
	} {
		t.Run(name, func(t *testing.T) {
			for rules, accepted := range map[Rules]int64{Rules4: 0, Rules5: c.accepted5} {
				r := underRules(t, rules, puppet4(t, ""), "a", "b")
				wantNumber(t, r.ends(run("a", pay(2, c.callee))), uint64(100-accepted))
				r.wantCycles(0, -accepted, accepted)
			}
		})
	}
}

func TestCycles_AsTheCanisterSeesThem(t *testing.T) {
	r := puppets4(t, "a", "b")
	wantNumber(t, r.one(run("a", attach(100)+ask(2, "")+burn(1)+replyBalance)), InitialCycles-101)
	r.rest()
	wantNumber(t, r.ends(run("a", attach(100)+ask(2, accept(30)+replyAvailable))), 70)
	wantStatus(t, r.one(run("a", attach(100)+ask(2, accept(100))+trap)), StatusTrapped)
	r.wantCycles(1, -31, 30)

	// The refund stays when its callback traps, and the cleanup can burn.
	wantStatus(t, r.ends(run("a", attach(100)+call{to: 2, arg: reply(""), onReply: burn(9) + trap, clean: burn(2)}.script())), StatusTrapped)
	r.wantCycles(3, -33, 30)

	wantStatus(t, r.asClient("provisional_create_canister_with_cycles", "(record { amount = opt 99 })"), StatusReplied)
	wantStatus(t, r.asClient("install_code", fmt.Sprintf(`(record { %s; mode = variant { install }; wasm_module = %s; arg = blob "" })`,
		id(3), blob(puppet4(t, "")))), StatusReplied)
	poor := r.state.canister(3).Name
	if got := r.one(run(poor, pay(1, ""))); got.Status != StatusTrapped || !strings.Contains(got.Text, "the canister has 99") {
		t.Errorf("%s: %s", got.Status, got.Text)
	}
	wantNumber(t, r.one(run(poor, burn(500)+replyBalance)), 0)

	wantStatus(t, r.asClient("provisional_top_up_canister", "(record { "+id(3)+"; amount = 18446744073709551616 })"), StatusReplied)
	wantStatus(t, r.one(run(poor, replyBalance)), StatusTrapped) // it needs 65 bits
	wantNumber(t, r.one(run(poor, burn(1)+replyBalance)), 1<<64-1)
	wantRejected(t, r.asClient("provisional_top_up_canister", fmt.Sprintf("(record { %s; amount = %s })", id(3), maxSupply)), r.since5(codeReject), "2^127")
	wantRejected(t, r.asClient("deposit_cycles", "(record { "+id(3)+" })"), r.since5(codeReject), "only canisters")
}

func TestCycles_OfALateResponseAreLost(t *testing.T) {
	r := puppets4(t, "a", "b")
	pending := r.one(run("a", within(1)+pay(2, accept(30)+ask(2, reply("")))))
	r.apply(&Round{}) // b takes the call in time
	done := r.apply(&Round{Time: int64(time.Minute)}).Completed
	if len(done) != 1 || done[0].Ref != pending.Ref {
		t.Fatalf("completed %+v", done)
	}
	wantNumber(t, done[0].Result, 0)
	r.rest()
	r.wantCycles(70, -100, 30)
}

func TestCycles_AcrossTheLifecycle(t *testing.T) {
	slow := accept(10) + ask(2, ask(2, reply(""))) // keeps b's context open for some rounds
	anew := func(kind Kind, name, more string) Message {
		return Message{Kind: kind, Canister: name, Module: puppet4(t, more)}
	}
	r := puppets4(t, "a", "b")
	r.one(run("a", pay(2, slow)))
	r.one(anew(KindReinstall, "b", "")) // the open context refunds the rest
	r.rest()
	r.wantCycles(0, -10, 10)

	r.one(run("a", pay(2, slow)))
	r.asClient("uninstall_code", "(record { "+id(1)+" })") // the refund arrives without a callback
	r.rest()
	r.wantCycles(0, -20, 20)

	const burner = `(func (export "canister_init") (call $burn (i64.const 0) (i64.const 1) (i32.const 16)))
		(func (export "canister_pre_upgrade") (call $burn (i64.const 0) (i64.const 2) (i32.const 16)))
		(func (export "canister_post_upgrade") (call $burn (i64.const 0) (i64.const 4) (i32.const 16)))`
	wantStatus(t, r.one(anew(KindInstall, "a", burner)), StatusReplied)
	wantStatus(t, r.one(anew(KindUpgrade, "a", `(func (export "canister_post_upgrade") unreachable)`)), StatusTrapped)
	wantStatus(t, r.one(anew(KindUpgrade, "a", burner)), StatusReplied)
	r.wantCycles(7, -27, 20)

	wantStatus(t, r.one(change(KindStop, "b")), StatusReplied)
	wantNumber(t, r.ends(run("a", pay(2, accept(100)))), 100)
	wantStatus(t, r.one(change(KindDelete, "b")), StatusReplied)
	r.wantCycles(InitialCycles+20+7, -27)
}

func TestCycles_ComeWithRules4(t *testing.T) {
	r := puppets(t)
	wantStatus(t, r.one(Charter{Cluster: ClusterIdentity{1}, Rules: Rules3}.Message()), StatusReplied)
	for _, name := range []string{"a", "b"} {
		wantStatus(t, r.one(Message{Kind: KindInstall, Canister: name, Module: puppet4(t, "")}), StatusReplied)
	}
	wantNumber(t, r.one(run("a", replyBalance)), 0)
	wantStatus(t, r.one(run("a", pay(2, ""))), StatusTrapped)
	for range 2 {
		wantStatus(t, r.one(testBootstrap.Message()), StatusReplied)
	}
	wantNumber(t, r.ends(run("a", pay(2, accept(30)))), 70)
	r.wantCycles(0, -30, 30)
}

func TestExplorer_MovesCycles(t *testing.T) {
	e := explored{NewExplorer(puppets4(t, "a", "b").Machine), t}
	e.send(run("a", within(5)+pay(2, accept(30)+reply(""))))
	e.send(run("a", attach(50)+managing(t, "deposit_cycles", id(2), "")))
	saved := e.Save()
	for _, c := range []struct {
		steps          []Delivery
		refund, burned uint64
	}{
		{[]Delivery{DeliverRequest, DeliverResponse}, 70, 0},
		{[]Delivery{RejectRequest}, 100, 0},
		{[]Delivery{DropRequest, DeliverResponse}, 100, 0},
		{[]Delivery{DeliverRequest, TimeOut}, 0, 70},
		{[]Delivery{TimeOut, DeliverRequest}, 0, 70},
		{[]Delivery{TimeOut, DropRequest}, 0, 100},
	} {
		if err := e.Restore(saved); err != nil {
			t.Fatal(err)
		}
		for _, d := range c.steps {
			if got := e.deliver(1, d, Steering{}); got.Status != 0 {
				wantNumber(t, got, c.refund)
			}
			if !e.Cycles().Conserved() {
				t.Fatalf("%v: %s", c.steps, e.Cycles())
			}
		}
		if got := e.Cycles(); got.Burned.Lo != c.burned || got.InFlight.Lo != 50 {
			t.Errorf("%v: %s", c.steps, got)
		}
	}
}
