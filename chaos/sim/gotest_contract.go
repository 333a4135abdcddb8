package sim

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/propertymonitor"
	"github.com/lockstep-raft/lockstep/chaos/simhttp"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

// This file is the contract between package clustertest and the simulator.
//
//	test process:  clustertest ──GoTest──▶ Pool ──starts the test binary──▶ child
//	child:         clustertest ──TestServer──▶ ServeTest ──TestCluster──▶ TestApp ──output──▶ GoTest.Output

// TestVariable is the environment variable that marks a child. Its value is GoTest.Name.
const TestVariable = "LOCKSTEP_SIMULATED_TEST"

// TestOvertime is the virtual time for which a TestApp may run after the end of its plan.
const TestOvertime = 10 * time.Minute

// GoTest makes a simulation's child process run a Go test of the same binary, which must call ServeTest.
type GoTest struct {
	// Name is the test's full name. Model reports whether a model judges its replies.
	Name  string
	Model bool
	// Periodic makes the leader call the methods under //lockstep:every.
	Periodic bool
	// Dir is the child's working directory, and Cover its folder for coverage counters, or "".
	Dir, Cover string
	// Args are added to the child's arguments. Env is its environment, apart from the simulator's own variables.
	Args, Env []string
	// Input is passed to TestServer.Start. The pool sets Output to the result of TestApp.Finish, or to nil without one.
	Input, Output []byte
	// Exit is set by the pool to the error with which the child has exited after its answer, or to nil.
	Exit error
}

// Pattern returns the value of the flag -run that selects the test.
func (t *GoTest) Pattern() string {
	parts := strings.Split(t.Name, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// TestServer is the child's side of a GoTest.
type TestServer struct {
	// Start is called in the simulation's bubble, before the replicas start. modules are those of the job's load.
	Start func(input []byte, modules []workload.Module) (TestApp, error)
	// Abort ends the simulation with an error. It must be made outside the bubble.
	Abort <-chan error
}

// TestApp replaces the clients of a plan's workload.
type TestApp interface {
	// Main runs once the canisters are installed. The faults end when it returns. It must return soon after
	// TestStage.Failed is closed, and within TestOvertime after the plan's run time.
	Main(TestStage)
	// Applied is called for each round in log order, until the run fails. It must not block.
	Applied(AppliedRound)
	// FaultBegan is called with the line of each fault of the plan, when it begins. It must not block.
	FaultBegan(line string)
	// Queried is inprocess.Config.Queried for the replicas' client ports.
	Queried(ctx context.Context, q fsm.Query, a fsm.Answer, stale bool) error
	// WatchChecked is called with the report on each poll of a watch. It must not block.
	WatchChecked(history.WatchReport)
	// Finish is called after Main, when the cluster has made progress without faults or the run has failed.
	Finish() (output []byte)
}

// AppliedRound is a round that has been applied.
type AppliedRound struct {
	Messages []*fsm.Message
	Result   *fsm.RoundResult
	// Calling is the name of a canister that has calls to or from canisters under way after the round, or "".
	Calling string
}

// Calling returns AppliedRound.Calling for the state that s describes.
func Calling(s fsm.MachineStatus) string {
	for _, c := range s.Canisters {
		if c.Queued+c.Outstanding > 0 {
			return c.Name
		}
	}
	return ""
}

// ErrRefused is wrapped by the error of a call that certainly had no effect. After any other error the outcome is
// unknown.
var ErrRefused = errors.New("the call was refused and had no effect")

// CallRoute says how a call travels.
type CallRoute struct {
	// Client numbers the sender. Replica receives the call; 0 leaves the choice to the TestCluster.
	Client, Replica int
	// Sender names the client for a reader.
	Sender string
	// Seed decides the TestCluster's random choices for this call. With 0 the TestCluster adds no faults of its own.
	Seed uint64
}

// TestCluster is what a test's clients need of a cluster. Its methods are safe for concurrent use, and make one
// attempt.
type TestCluster interface {
	Send(CallRoute, fsm.Message) (node.Answer, error)
	// Query runs a linearizable query, and Stale one on the state that a replica has.
	Query(CallRoute, fsm.Query) (node.Answer, error)
	Stale(CallRoute, fsm.Query) (node.Answer, error)
	// Fault begins a fault, written as in a plan but without "at TIME". end may be called more than once.
	Fault(text string) (end func(), err error)
	// Leader returns the leader's number, or 0.
	Leader() int
}

// TestStage is a simulated cluster.
type TestStage interface {
	TestCluster
	// Port returns a replica's client port for the client with the given number, or nil if it does not listen.
	Port(replica, client int) *simhttp.Server
	// Record adds an event to the history.
	Record(history.Event)
	// Failed is closed when a check has found a violation.
	Failed() <-chan struct{}
	// AtRest returns the cluster for judging properties in TestApp.Finish.
	AtRest() propertymonitor.Cluster
}
