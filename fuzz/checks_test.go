package fuzz

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// checkRow is a program, and a part of the summary that its search must end with.
type checkRow struct {
	// wat has the parts of a module. Without any, the program is twin/testdata/mixed with a bug, of which only the
	// given methods are called.
	wat     []string
	bug     string
	methods []string

	want string
	// isEndless is set if its calls never end. Only then does the search need endlessSteps.
	isEndless bool
}

// checkRows are the three programs that each check must tell apart.
type checkRows struct {
	// broken is as grossly wrong as possible, and empty gives the check nothing to judge.
	broken, empty, correct checkRow
	steps                  uint64
}

func wat(want string, parts ...string) checkRow { return checkRow{wat: parts, want: want} }

func endlessWat(want string, parts ...string) checkRow {
	return checkRow{wat: append([]string{callsForever}, parts...), want: want, isEndless: true}
}

func updateWith(body string) string {
	return `(func (export "canister_update f") ` + body + ` (call $ok))`
}

const (
	refusesAll    = `(func (export "canister_update refuse") (call $reject (i32.const 110) (i32.const 4)))`
	xIsZeroAtRest = `(func (export "canister_query at_rest_zero") (call $answer (i32.eqz (global.get $x))))`

	// callsOnce and callsForever call the module's own method pong.
	callsOnce = pong + `(table funcref (elem $done $done)) (func $done (param i32) (call $ok))
		(func (export "canister_update f") (drop (call $call (i32.const 1))))`
	callsForever = pong + `(table funcref (elem $again $again))
		(func $again (param i32) (drop (call $call (i32.const 1))))
		(func (export "canister_update f") (drop (call $call (i32.const 1))))`
)

// endlessSteps leaves room for a rest, which drains the calls twice before it takes them for endless.
const endlessSteps = 3 * runner.MaxDrain

var checkTable = map[sequence.Problem]checkRows{
	sequence.ProblemInvariant: {steps: 300,
		broken:  wat("invariant_zero is false", increment, xIsZero),
		empty:   wat("never answered", increment, `(func (export "canister_query invariant_p") `+endless+`)`),
		correct: wat("1 property held", pong, xIsZero)},
	sequence.ProblemAtRest: {steps: 1000,
		broken:  wat("at_rest_zero is false", increment, xIsZeroAtRest),
		empty:   endlessWat("the properties at rest could not be judged", xIsZeroAtRest),
		correct: wat("1 property held", callsOnce, xIsZeroAtRest)},
	sequence.ProblemUpgrade: {steps: 1000,
		broken:  wat("upgrade", increment, `(func (export "canister_pre_upgrade") unreachable)`),
		empty:   wat("no update succeeded", refusesAll),
		correct: wat("no upgrade failed", increment)},
	sequence.ProblemTrap: {steps: 300,
		broken:  wat("app.f traps", updateWith("unreachable")),
		empty:   wat("no update succeeded", refusesAll),
		correct: wat("300 steps", increment)},
	sequence.ProblemFuel: {steps: 300,
		broken:  wat("fuel", updateWith(endless)),
		empty:   wat("no update succeeded", refusesAll),
		correct: wat("300 steps", increment)},
	sequence.ProblemMemory: {steps: 5000,
		broken:  wat("memory", updateWith("(drop (memory.grow (i32.const 1)))")),
		empty:   wat("no update succeeded", refusesAll),
		correct: wat("5,000 steps", increment)},
	sequence.ProblemCalls: {steps: 1000,
		broken:  endlessWat("do not end"),
		empty:   wat("no update succeeded", refusesAll),
		correct: wat("steps", callsOnce)},
	sequence.ProblemState: {steps: 1000,
		broken:  wat("the answer of app.count changes", increment, count),
		empty:   wat("--fail-on state judged nothing", increment),
		correct: wat("no upgrade failed", pong, count)},
	sequence.ProblemNeverSucceeded: {steps: 300,
		broken:  wat("1 of 2 updates never succeeded", increment, refusesAll, alwaysTrue),
		empty:   wat("no update succeeded", count, alwaysTrue),
		correct: wat("1 property held", increment, alwaysTrue)},
	sequence.ProblemSlowProperty: {steps: 100,
		broken:  wat("too slow", increment, `(func (export "canister_query invariant_p") `+endless+`)`),
		empty:   wat("no update succeeded", refusesAll, alwaysTrue),
		correct: wat("1 property held", increment, alwaysTrue)},
	sequence.ProblemNondeterminism: {steps: 50,
		broken:  checkRow{methods: []string{"token"}, want: "depends on random numbers"},
		empty:   checkRow{methods: []string{"list"}, want: "no update succeeded"},
		correct: checkRow{methods: []string{"put", "sum"}, want: "Twins agreed"}},
	sequence.ProblemSnapshots: {steps: 50,
		broken:  checkRow{bug: "keeps nothing", methods: []string{"put"}, want: "changes the reply of Put"},
		empty:   checkRow{bug: "keeps nothing", methods: []string{"enqueue"}, want: "brought back nothing"},
		correct: checkRow{methods: []string{"put", "sum"}, want: "agreed afterwards"}},
}

// A check that cannot fail, or that passes without having judged anything, is worse than none.
func TestEachCheckTellsThreeProgramsApart(t *testing.T) {
	for problem, rows := range checkTable {
		t.Run(string(problem), func(t *testing.T) {
			if problem.NeedsTwins() {
				longtest.Require(t, "compiles a Go module")
			}
			if rows.broken.isEndless || rows.empty.isEndless {
				longtest.Require(t, "runs calls up to the limit of a sequence")
			}
			search := func(row checkRow, want verdict.Verdict) *runner.Result {
				r := row.search(t, problem, rows.steps)
				wantVerdict(t, r, want, row.want)
				return r
			}

			if problem == sequence.ProblemNeverSucceeded || problem == sequence.ProblemSlowProperty { // no violations
				r := search(rows.broken, verdict.Undecided)
				warns := slices.ContainsFunc(r.Warnings, func(w *runner.Failure) bool { return w.Problem == problem })
				if problem == sequence.ProblemSlowProperty && !warns {
					t.Error("the slow property got no warning")
				}
			} else if r := search(rows.broken, verdict.Violation); r.Violations[0].Problem != problem {
				t.Errorf("the check %s has found the violation", r.Violations[0].Problem)
			}
			search(rows.empty, verdict.Undecided)
			if r := search(rows.correct, verdict.Held); len(r.Warnings) > 0 {
				t.Errorf("the correct program got a warning: %s", r.Warnings[0].Sentence())
			}
		})
	}
}

func (row checkRow) search(t *testing.T, problem sequence.Problem, steps uint64) *runner.Result {
	if row.want == "" {
		t.Fatal("a row is missing")
	}
	cfg := testConfig{Steps: steps}
	if row.isEndless {
		cfg.Steps = endlessSteps
	}
	if slices.Contains(sequence.Warnings, problem) || problem == sequence.ProblemNeverSucceeded {
		cfg.FailOn = sequence.Set[sequence.Problem]{problem}
	}
	if row.wat != nil {
		return searched(t, cfg, limited(watModule(t, "app", row.wat...), "Fuel=3000000"))
	}

	m, err := mixedModule()
	if err == nil {
		m.Arg, err = candid.Encode(fmt.Sprintf("(%q)", row.bug), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	cfg.Off = sequence.Faults
	for _, method := range row.methods {
		call := workload.Message{Canister: "app", Method: method}
		cfg.Calls = append(cfg.Calls, workload.Call{Weight: 1, Message: call})
	}
	return searched(t, cfg, runner.Canister{Module: m})
}

// It reads the source, so that a new constant of the type Problem needs its rows even if no list has it.
func TestEachCheckHasItsRows(t *testing.T) {
	names, _ := filepath.Glob("sequence/*.go") // the pattern is valid
	declared := 0
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}

		for n := range ast.Preorder(file) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || !strings.HasPrefix(spec.Names[0].Name, "Problem") && types.ExprString(spec.Type) != "Problem" {
				continue
			}
			for _, value := range spec.Values {
				problem := sequence.Problem(strings.Trim(types.ExprString(value), `"`))
				// These judge nothing; see TestNativePhase and TestClientJSON.
				if problem.OnlyWarns() && problem != sequence.ProblemSlowProperty {
					continue
				}
				declared++
				if _, ok := checkTable[problem]; !ok {
					t.Errorf("add the check %s to checkTable", problem)
				}
			}
		}
	}
	if declared != len(checkTable) {
		t.Errorf("the source declares %d checks, and the table has %d", declared, len(checkTable))
	}
}
