package record

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/record/logtap"
	"github.com/lockstep-raft/lockstep/fuzz/native/record/tap"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

// This file runs the tests of a binary in the sandbox, each in its own process, within limits of time and memory.

const (
	// testTimeout is the time after which a test's process is killed.
	testTimeout = 5 * time.Second
	// maxTestingTime is the time after which no further test of a package begins.
	maxTestingTime = time.Minute
	// minTestingTime is the least time for the tests of all packages together. It lets even a short search learn from
	// hundreds of quick tests.
	minTestingTime = 10 * time.Second
	// concurrency is the number of tests at a time. Slow tests mostly wait, so it does not depend on the CPUs.
	concurrency = 4
	// maxReadBytes limits the logs of one package, which all stay in memory until the recording is complete.
	maxReadBytes = 64 << 20
	// maxProcesses limits the processes of one test function (see runTest).
	maxProcesses = 8
	// maxSkipBytes limits the argument of -test.skip, which the kernel limits too.
	maxSkipBytes = 64 << 10
)

// process is a run of the test binary that has ended.
type process struct {
	native.Exit
	output []byte
}

// run runs the test binary once in the sandbox, with the given arguments.
func (s *testSource) run(ctx context.Context, args ...string) (p process, err error) {
	if _, missing := os.Stat(s.build.Binary); missing != nil { // no test file is left
		p.Succeeded = true
		return p, nil
	}

	var output native.TailBuffer
	run := s.process
	run.Binary, run.Args, run.Output = s.build.Binary, args, &output
	p.Exit, err = run.Run(ctx)
	p.output = output.Bytes
	return p, err
}

// runSerially runs one subtest at a time, so that the output shows which was running when the process ended.
//
// A suite with its own parallelism, such as Ginkgo's, refuses -test.parallel, so it runs again without that flag.
// GOMAXPROCS=1 would need no flag, but would change the setup of all tests.
func (s *testSource) runSerially(ctx context.Context, args ...string) (process, error) {
	p, err := s.run(ctx, append(slices.Clip(args), "-test.parallel=1")...)
	if isRefused := !p.Succeeded && !p.TimedOut && parallelFlag.Match(p.output); err != nil || !isRefused {
		return p, err
	}
	return s.run(ctx, args...)
}

// moduleProcess returns testSource.process for the tests in dir, when the recording is for a search of p as a module.
// searchArg is Settings.Init.
func moduleProcess(p *gobuild.Package, dir string, searchArg []byte) native.Process {
	logBytes := int64(wire.MaxLogBytes)
	if p.FSM != nil {
		logBytes = logtap.MaxLogBytes
	}
	return native.Process{Timeout: testTimeout,
		Inputs: map[string][]byte{tap.DirFile: []byte(dir), tap.InitFile: searchArg},
		Outputs: map[string]int64{wire.LogFile: logBytes, tap.CutFile: 1, tap.OtherArgsFile: 1,
			tap.ConcurrentFile: 1}}
}

var (
	// testName matches a line of -test.list, but no benchmark. A fuzz test runs its seed corpus.
	testName = regexp.MustCompile(`(?m)^(Test|Example|Fuzz)[\pL\pN_]*$`)
	// testEvent matches a line of -test.v about a subtest.
	testEvent = regexp.MustCompile(`=== (RUN|PAUSE|CONT) +(\S+/\S+)\n`)
	// lastLine matches the line with which a test binary ends normally.
	lastLine = regexp.MustCompile(`(?m)^(PASS|FAIL)$`)
	// parallelFlag matches a mention of -test.parallel, but not the name of a subtest such as "put-parallel".
	parallelFlag = regexp.MustCompile(`\B-parallel\b|\btest\.parallel\b`)
)

// testNames returns the tests that the process has listed. The package and its external tests may use the same name.
func (p process) testNames() []string {
	names := testName.FindAllString(string(p.output), -1)
	slices.Sort(names)
	return slices.Compact(names)
}

// subtests returns the innermost subtests that the process has run, in that order.
func (p process) subtests() (names []string) {
	for _, event := range testEvent.FindAllStringSubmatch(string(p.output), -1) {
		name := event[2]
		if n := len(names); n > 0 && strings.HasPrefix(name+"/", names[n-1]+"/") {
			names = names[:n-1] // drop its parent, or its own event from before a pause
		}
		if event[1] != "PAUSE" {
			names = append(names, name)
		}
	}
	return names
}

// testingTime returns the time within which the tests of one of several packages must begin. Together they get as long
// as the search, since a script that sets its duration expects an end.
func testingTime(search time.Duration, packages int) time.Duration {
	if search == 0 {
		return maxTestingTime
	}
	return min(max(search, minTestingTime)/time.Duration(max(packages, 1)), maxTestingTime)
}

// budget limits the time and the bytes of logs that the tests of one package use together.
type budget struct {
	// deadline is the time after which no further process begins.
	deadline time.Time
	// bytesRead counts the bytes of the logs so far.
	bytesRead atomic.Int64
	// extension is added to deadline, in nanoseconds.
	extension atomic.Int64
}

func (a *budget) isExhausted() bool {
	return a.bytesRead.Load() > maxReadBytes || time.Since(a.deadline) > time.Duration(a.extension.Load())
}

// outcome is the result of running one test function, which may take several processes.
type outcome struct {
	name string
	// logs has the log of each process.
	logs [][]byte
	// problem says why calls may be missing, such as "did not end in time", or is "". It follows the test's name.
	problem string
	// hasOtherArgs is set if the test has given New other arguments than the search does.
	hasOtherArgs bool
	// output is the end of what the last process has printed.
	output []byte
	// wasKilled is set if a process has reached its limit of time or memory.
	wasKilled bool
	// hasFailed is set if a process has failed in another way.
	hasFailed bool
	// mayVary is set if another run may make other calls.
	mayVary bool
	elapsed time.Duration

	// needsCopy is set if a Suite should run the test again in a writable copy of its directory.
	needsCopy bool
	// portInUse is set by a Suite if the test has failed after it found a port in use.
	portInUse bool
}

// runAll runs each test in a process of its own, so that none can end another or change its package variables.
func (r *recorder) runAll(ctx context.Context, s *testSource, names []string) error {
	a := &budget{deadline: time.Now().Add(r.testingTime)}
	outcomes, started := make([]outcome, len(names)), 0

	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for ; started < len(names) && !a.isExhausted() && groupCtx.Err() == nil; started++ {
		name, o := names[started], &outcomes[started]
		group.Go(func() (err error) {
			*o, err = s.runRepeatably(groupCtx, name, a)
			o.output = nil // the output of all tests could fill the memory
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}

	r.Unstarted += len(names) - started
	if started < len(names) {
		r.addProblem("%d of %d tests did not run within the limits", len(names)-started, len(names))
	}
	for i, o := range outcomes[:started] {
		if o.problem != "" {
			r.addProblem("%s %s", names[i], o.problem)
		}
		if o.hasOtherArgs {
			r.OtherArgs = append(r.OtherArgs, names[i])
		}
		if r.isFSM {
			r.addEntries(o.logs)
		} else {
			r.addCalls(names[i], o.calls()...)
		}
	}
	return r.noteVariation(ctx, s, outcomes[:started])
}

func (o *outcome) calls() (logs [][]wire.Call) {
	for _, log := range o.logs {
		logs = append(logs, wire.ParseLog(log))
	}
	return logs
}

// addEntries adds the logs of one test of a raft.FSM.
func (r *recorder) addEntries(logs [][]byte) {
	before := len(r.entries.logs)
	for _, log := range logs {
		r.entries.add("", log)
	}
	if len(r.entries.logs) > before {
		r.Tests++
	}
}

// runTest runs one test function. That may be a whole suite of subtests. So if a subtest ends the process, runTest
// starts another process that skips this subtest, and so reaches the later ones.
func (s *testSource) runTest(ctx context.Context, name string, a *budget) (o outcome, _ error) {
	o.name = name
	skip := ""
	for {
		p, err := s.runSerially(ctx, "-test.run=^"+name+"$", "-test.skip="+skip, "-test.v")
		if err != nil {
			return o, err
		}
		a.bytesRead.Add(int64(len(p.Files[wire.LogFile])))
		o.logs = append(o.logs, p.Files[wire.LogFile])
		o.output = p.output
		o.needsCopy = o.needsCopy || p.NeedsCopy
		o.hasOtherArgs = o.hasOtherArgs || len(p.Files[tap.OtherArgsFile]) > 0

		wasKilled := p.TimedOut || p.OutOfMemory
		o.wasKilled = o.wasKilled || wasKilled
		o.hasFailed = o.hasFailed || (!p.Succeeded && !wasKilled)
		o.mayVary = o.mayVary || p.mayVary()

		isCut := len(p.Files[tap.CutFile]) > 0
		o.problem = cmp.Or(o.problem, p.Failure())
		if p.Unreadable != "" { // the test may pass although its log could not be created
			o.problem = cmp.Or(o.problem, "may not "+p.Unreadable)
		}
		if isCut {
			o.problem = cmp.Or(o.problem, "makes more calls than are kept")
		}

		// Another process helps only if this one has ended in the middle of a subtest.
		subtests := p.subtests()
		if lastLine.Match(p.output) || len(subtests) == 0 {
			return o, nil
		}

		// Skip only the last subtest, since later subtests may build on the earlier ones. But if a repeated process
		// reaches a limit, the earlier subtests use it up together, and are skipped too.
		if reachedAgain := len(o.logs) > 1 && (p.TimedOut || isCut); !reachedAgain {
			subtests = subtests[len(subtests)-1:]
		}
		for _, subtest := range subtests {
			pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(subtest), "/", "$/^") + "$"
			skip = strings.TrimPrefix(skip+"|"+pattern, "|")
		}

		if len(o.logs) == maxProcesses || len(skip) > maxSkipBytes {
			return o, nil
		}
		if a.isExhausted() {
			o.mayVary = true
			return o, nil
		}
	}
}
