package protocol

import "testing"

func TestCutVariable(t *testing.T) {
	name, rest, ok := CutVariable(VariablePath("cache.entries") + `["a;b"].n`)
	if name != "cache.entries" || rest != `["a;b"].n` || !ok {
		t.Errorf("got %q, %q, %v", name, rest, ok)
	}
	if name, _, ok := CutVariable(`.values["var x;"]`); ok {
		t.Errorf("a path into the machine names the variable %q", name)
	}
}

func TestEachOpHasAName(t *testing.T) {
	for op, want := range map[Op]string{New: "lockstepFSM", Apply: "Apply", Resume: "Persist", AtRest: "a property"} {
		if op.String() != want {
			t.Errorf("op %d is %q, want %q", int(op), op, want)
		}
	}
}
