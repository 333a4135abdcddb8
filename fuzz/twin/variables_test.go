package twin

import (
	"testing"

	"github.com/lockstep-raft/lockstep/fuzz/sequence"
)

func TestVariableThatRestoreBringsBackIsState(t *testing.T) {
	c := machineChecker(t, "")
	wantReplay(t, c, sequence.ProblemNondeterminism, entries("+a Ua +b"), "would diverge after 2 steps")
	wantReplay(t, c, sequence.ProblemNondeterminism, entries("Sa"), `Main.users["a"]: `)

	findings, err := c.Nondeterminism(traceOf(t, c, entries("+a Ua +b")))
	must(t, err)
	if len(findings) != 1 || findings[0].Warning {
		t.Fatalf("findings: %v", findings)
	}
	v, err := c.Violation(t.Context(), findings[0].Counterexample, c.engine)
	must(t, err)
	wantAll(t, textOf(v), "app.Apply depends on the clock (machine.go:", "after 1 step", "Updates write Main.users")
}

func TestOtherVariablesStayWarnings(t *testing.T) {
	for _, c := range []struct {
		name, commands string
		warnings       int
	}{
		{name: "Restore ignores it, or sets it anew", commands: "ua V", warnings: 1},
		{name: "a directive excuses it", commands: "Xa"},
		{name: "no update writes it", commands: "ua"},
	} {
		t.Run(c.name, func(t *testing.T) {
			checker := machineChecker(t, "")
			findings, err := checker.Nondeterminism(traceOf(t, checker, entries(c.commands)))
			must(t, err)
			if len(findings) != c.warnings || c.warnings > 0 && !findings[0].Warning {
				t.Errorf("findings: %v", findings)
			}
		})
	}
}

func TestRestoreMustDiscardAVariable(t *testing.T) {
	requireLongRule(t)
	wantReplay(t, machineChecker(t, "merges"), sequence.ProblemSnapshots, entries("ua da"),
		"into an instance that lags leaves Main.users different")

	calls := entries("ua $ V") + "; wait 1h; " + entries("da $ V") + "; wait 1h; " + entries("ub")
	wantReplay(t, machineChecker(t, ""), sequence.ProblemSnapshots, calls, "")
}

// A violation that blamed a later call would have a key that its replay does not show.
func TestVariableIsBlamedOnOneCallAfterManyProbes(t *testing.T) {
	c := machineChecker(t, "")
	violations := 0
	for range 3 {
		findings, err := c.Nondeterminism(traceOf(t, c, entries("Ua")+`; count ("a")`))
		must(t, err)
		for _, f := range findings {
			if !f.Warning {
				violations++
			}
		}
	}
	if violations != 1 {
		t.Errorf("got %d violations, want 1", violations)
	}
}

func TestPartsOfAVariableAreJudgedApart(t *testing.T) {
	wantReplay(t, machineChecker(t, "writer"), sequence.ProblemNondeterminism, entries("M"), "")

	// The part that no snapshot carries must not use up the probes of the other.
	c := machineChecker(t, "")
	for range firstProbes {
		_, err := c.Nondeterminism(traceOf(t, c, entries("k")))
		must(t, err)
	}
	findings, err := c.Nondeterminism(traceOf(t, c, entries("k K")))
	must(t, err)
	if len(findings) != 1 || findings[0].Warning {
		t.Errorf("findings: %v", findings)
	}
}

func TestMetricThatRestoreCountsUpIsNoState(t *testing.T) {
	c := machineChecker(t, "metrics")
	wantReplay(t, c, sequence.ProblemSnapshots, entries("Pa Pb"), "")
	wantAll(t, programVerdict{Program: c.Program, Counts: &c.Counts}.whyNoRestores(), "the package variable Main.puts")
}
