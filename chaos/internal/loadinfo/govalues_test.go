package loadinfo

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/workload"
)

func TestMethodsForGoValuesAreNamedOnlyIfCallsAreGenerated(t *testing.T) {
	load := &workload.Load{Modules: []workload.Module{{Name: "app", NeedGoValues: []string{"on"},
		GoMethods: map[string]string{"on": "On", "put": "Put"}}}}
	if parameters, methods := Parameters(load), GoMethods(load); parameters != nil || len(methods) != 2 {
		t.Errorf("with the user's calls: got %v and %v", parameters, methods)
	}

	load.Generated = true
	want := history.Parameter{Name: "methods for Go values", Value: "app.On"}
	if got, methods := Parameters(load), GoMethods(load); len(got) != 2 || got[1] != want || len(methods) != 1 {
		t.Errorf("with generated calls: got %v and %v", got, methods)
	}
}
