package fsm

import "testing"

func TestCyclesLedger_TakesDepositsFromRules4On(t *testing.T) {
	to := func(method string) script {
		return call{to: CyclesLedger, method: method, onReply: reply("taken"), onReject: reply("rejected")}.script()
	}
	r := puppets4(t, "a")
	wantReply(t, r.ends(run("a", attach(100)+to("deposit"))), "taken")
	wantReply(t, r.ends(run("a", attach(50)+to("other"))), "rejected")
	r.wantCycles(100, -100)
	wantReply(t, puppets(t, "a").ends(run("a", to("deposit"))), "rejected")
}
