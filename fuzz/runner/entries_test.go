package runner

import (
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
)

func TestFailureReplies(t *testing.T) {
	for result, want := range map[string]bool{
		`null`: false, `0`: false, `"stored"`: false, `{"Err":null,"Value":"error"}`: false, `{"Err":"OK"}`: false,
		`false`: true, `"not found"`: true, `{"Error":{}}`: true, `{"err_code":3}`: true, `{"success":false}`: true,
	} {
		reply, err := candid.Encode("(variant { Ok = "+candid.Quote([]byte(result))+" })", nil)
		if err != nil {
			t.Fatal(err)
		}
		if parts, _ := candid.Parts(nil, reply); isFailureReply(reply, parts) != want {
			t.Errorf("%s is a failure: %t, want %t", result, !want, want)
		}
	}
}

func TestOnlyAFewKindsThatAlwaysPanicGiveWarnings(t *testing.T) {
	app := &App{Canister: &Canister{}, First: &Release{}, Last: &Release{},
		givenEntries: map[string]bool{"recorded": true}}
	r := &Runner{Target: &Target{Centers: maxPanickingKinds + 1, Apps: []*App{app}}}
	r.Stats = NewStats(r.Target)
	r.Warn = func(*Counterexample) {}

	var kind *Method
	for i := range maxPanickingKinds + 1 {
		kind = &Method{Center: i, form: &command.Form{}, dispatch: &dispatch{}}
		if got := r.excusesPanic(kind, nil); got != (i == maxPanickingKinds) {
			t.Errorf("the panic of kind %d is excused: %t", i, got)
		}
	}

	if r.excusesPanic(kind, []byte("recorded")) {
		t.Error("the panic of a recorded entry is excused")
	}

	r.Stats.Centers[kind.Center].Succeeded++
	if r.excusesPanic(kind, nil) {
		t.Error("the panic of a kind that has succeeded is excused")
	}
}
