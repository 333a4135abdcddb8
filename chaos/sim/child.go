package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// childArg is the first argument of a child process.
const childArg = "lockstep-sim-child"

// request is the job that a child process reads from its standard input.
type request struct {
	Plan    string
	Plant   string
	Load    *workload.Load
	Modules string
	Log     bool
	Turn    string // the result of Turn.encode
	Jostles uint8  // 1 enables random goroutine delays
	// StopsIfCold is 1 for Options.stopIfCold. It is a digit because the request's length affects the run.
	StopsIfCold uint8
	Test        *testRequest `json:",omitempty"`
}

// reply is the result that a child writes to answerFile.
type reply struct {
	Result      Result
	Error       string
	CacheMisses uint64
	TestOutput  []byte `json:",omitempty"`
	// Wordings are the parts of Error and of the verdict's texts, which its own JSON lacks.
	Wordings []wording.Text `json:",omitempty"`
}

// IsChild reports whether this process was started to run one simulation. A program that uses Pool must call it at the
// start of main, and call Serve if it returns true.
func IsChild() bool { return len(os.Args) > 1 && os.Args[1] == childArg }

// Serve runs the simulation that the parent asked for, and exits. find returns the Seams that inject the bug named by
// Job.Plant.
//
// A testing/synctest bubble needs a *testing.T, so the child runs as a test program with one test.
func Serve(find func(plant string) (*Seams, error)) {
	if len(os.Args) > 2 && os.Args[2] == probeArg {
		os.Exit(0)
	}
	os.Args = os.Args[:1] // package testing reads flags of its own
	answer := os.NewFile(answerFile, "answer")
	_, p, o := readRequest(answer, find)
	match := func(string, string) (bool, error) { return true, nil }
	testing.Main(match, []testing.InternalTest{{Name: "Simulation", F: func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			Run(context.Background(), p, o, func(r Result, err error) { respond(answer, r, err) })
		})
	}}}, nil, nil)
}

// readRequest reads the parent's request, and prepares the process for it. If that fails, it answers and exits.
func readRequest(answer *os.File, find func(string) (*Seams, error)) (*request, *plan.Plan, Options) {
	req := new(request)
	if err := req.decode(os.Stdin); err != nil {
		respond(answer, Result{}, fmt.Errorf("read request: %w", err))
	}
	p, err := plan.Parse(strings.NewReader(req.Plan), "plan")
	if err != nil {
		respond(answer, Result{}, err)
	}
	o, err := req.options(find)
	if err != nil {
		respond(answer, Result{}, err)
	}
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(memoryLimit)
	return req, p, o
}

func (q *request) options(find func(string) (*Seams, error)) (Options, error) {
	o := Options{stopIfCold: q.StopsIfCold == 1, Dir: workDir, Modules: q.Modules, Load: q.Load, History: &skipHeaderWriter{File: os.NewFile(historyFile, "history")},
		Faults: &skipHeaderWriter{File: os.NewFile(faultsFile, "faults")}}
	logs := os.NewFile(logsFile, "logs")
	if q.Log {
		logs = os.Stderr
	}
	o.Logger = slog.New(slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	o.Messages, o.Canisters = os.NewFile(messagesFile, "messages"), os.NewFile(canistersFile, "canisters")
	o.incidents, o.heartbeats = os.NewFile(incidentsFile, incidentsName), os.NewFile(heartbeatFile, heartbeatName)
	slog.SetDefault(o.Logger) // for the layers of Seams
	var err error
	if q.Jostles == 1 {
		ground.StartJostling()
	}
	if o.Turn, err = decodeTurn(q.Turn); err != nil {
		return o, fmt.Errorf("read request: %w", err)
	}
	if q.Plant != "" {
		o.Seams, err = find(q.Plant)
	}
	return o, err
}

// respond answers the parent and ends the process.
func respond(to *os.File, r Result, err error) {
	writeReply(to, reply{Result: r}, err)
	os.Exit(0)
}

func writeReply(to *os.File, out reply, err error) {
	out.CacheMisses = out.Result.cacheMisses
	if err != nil {
		out.Error = wording.Record(&out.Result.Verdict, wording.OfError(err))
	}
	out.Wordings = wording.Export(&out.Result.Verdict)
	if err := json.NewEncoder(to).Encode(out); err != nil {
		fmt.Fprintln(os.Stderr, "answer the parent:", err)
		os.Exit(exitBroken)
	}
}

// A child is short-lived and has a small heap, so it collects garbage rarely unless memory runs short.
const (
	gcPercent   = 400
	memoryLimit = 1 << 30
)

// exitBroken is the exit code of a child that cannot return its result.
const exitBroken = 3
