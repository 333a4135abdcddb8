package workload

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

func TestMethodsForGoValuesAreNamedOnlyIfCallsAreGenerated(t *testing.T) {
	load := &Load{Modules: []Module{{Name: "app", NeedGoValues: []string{"on"},
		GoMethods: map[string]string{"on": "On", "put": "Put"}}}}
	if parameters, methods := HeaderParameters(load), HeaderGoMethods(load); parameters != nil || len(methods) != 2 {
		t.Errorf("with the user's calls: got %v and %v", parameters, methods)
	}

	load.Generated = true
	want := history.Parameter{Name: "methods for Go values", Value: "app.On"}
	if got, methods := HeaderParameters(load), HeaderGoMethods(load); len(got) != 2 || got[1] != want || len(methods) != 1 {
		t.Errorf("with generated calls: got %v and %v", got, methods)
	}
}
