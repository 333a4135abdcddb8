package runner

import (
	"bytes"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
)

func TestAnOlderReleaseMayStoreAGeneratedNil(t *testing.T) {
	release := func(method, params string) *Release {
		wasm := moduleOf(map[string]string{program.PublicSection + program.GoMetadata: "a.org/q",
			program.PublicSection + "candid:service": "service : { " + method + " : (" + params + ") -> () }"})
		return &Release{Module: &workload.Module{}, rules: defect.RulesOf(wasm),
			ByName: map[string]*Method{method: {Name: method, Export: method}}}
	}
	a := &App{Canister: &Canister{}, First: release("set_owner", "opt bool"), Last: release("owner", "")}
	a.Name = "app"
	r := &Runner{Target: &Target{Apps: []*App{a}}}

	const optBool = "DIDL\x01\x6e\x7e\x01\x00"
	isNil, isSet := []byte(optBool+"\x00"), []byte(optBool+"\x01\x01")
	steps := []sequence.Step{{Action: sequence.Call, Canister: "app", Method: "set_owner", Arg: isNil},
		{Action: sequence.Upgrade, Canister: "app"}}
	followsNil := func(steps []sequence.Step) bool {
		r.Trace = nil
		for _, s := range steps {
			r.Trace = r.Trace.Then(s)
		}
		generated, _ := r.nilArguments(a, executionEnd{method: a.Last.ByName["owner"]})
		return generated
	}
	if !followsNil(steps) {
		t.Error("the nil pointer excuses nothing")
	}

	filled := r.WithoutNil(steps, func(*Method, []byte, *candid.Part) []byte { return isSet })
	if len(filled) != 2 || !bytes.Equal(filled[0].Arg, isSet) || followsNil(filled) {
		t.Errorf("without nil pointers: got %v", filled)
	}
}
