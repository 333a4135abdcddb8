package fsmtest

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// clockCheck checks that delays between commands do not change the state. It needs virtual time.
var clockCheck = check{
	name:             "clock",
	noiseVariants:    []variant{{}},
	headline:         "the machine depends on the time that passes between commands",
	sides:            [2]string{"at once", "with pauses"},
	reason:           "Each replica applies a command at another time, and some do years later. A time or a time-out belongs into a command of the leader.",
	memoryOnlyIsNote: true,
}

// childVariable is the environment variable that holds a child process's job.
const childVariable = "FSMTEST_CHILD"

// childJob is the task that a child process runs in virtual time.
type childJob struct {
	Run         identity      // the call of Run that the job belongs to
	Part        string        // clockPart or clusterPart
	First, Last uint64        // the range of seeds to run, inclusive
	Rounds      int           // how many times the cluster test runs each seed
	Most        time.Duration // real running time after which no new seed is started; 0 for no limit
	Manner      runMode
	Order       int    // selects the goroutine schedule of a deterministic process
	File        string // where the child writes its verdict

	// defaultLimits is set if the default time limits apply. It is not sent to the child, whose run must not depend on
	// it.
	defaultLimits bool
}

// runMode selects how a child process runs: normally, deterministically to search for a failure, or deterministically
// to repeat that search and shrink the failure. The two deterministic processes must run identically up to the failure,
// so their encoded jobs must have the same length. A runMode is therefore encoded as a single digit.
type runMode uint8

const (
	ordinary    runMode = iota
	exactSearch         // deterministic; exits at its first finding
	exactShrink         // deterministic; repeats the run of exactSearch and shrinks its finding
)

// limit is the time after which the process is killed.
func (job childJob) limit() time.Duration {
	switch {
	case job.Part == clockPart:
		return clockTime + childGrace
	case job.defaultLimits && job.Manner == exactSearch:
		return 4 * stallTime // a deterministic child cannot measure real time, so the parent detects a stall
	case job.defaultLimits, job.Most > 0:
		return job.Most + childGrace
	}
	return time.Duration(job.Last-job.First+2) * childGrace
}

// The values of childJob.Part: the test with pauses between commands, and the simulated clusters.
const (
	clockPart   = "clock"
	clusterPart = "cluster"
)

// pauses lists the virtual delays between commands that the clock check tries. The longer one ensures that midnight
// passes. It is slow for a machine whose goroutines wake up often, so the shorter one runs first, in case the process
// runs out of time.
var pauses = []time.Duration{61 * time.Second, 90 * time.Minute}

// verdict is the result that a child process reports.
type verdict struct {
	tally
	Text string // the report; "" if nothing was found
	Note bool
	Seed uint64
	// Trace is a fingerprint of the run: the first report, with the virtual time and the runtime's next random number
	// at that point. Only identical runs have the same Trace.
	Trace      string
	Unfinished string // why the job did not finish

	setupFailed bool // the process started, but did not reach its call of Run
}

// inVirtualTime runs a job in an ordinary child process, which reruns the test under virtual time (testing/synctest). A
// separate process is needed because the runtime crashes if the state machine does something that synctest forbids.
// Such a crash does not count as a failure of the machine.
func (rn *runner) inVirtualTime(job childJob) verdict {
	if !rn.hasVirtualTime() {
		return verdict{}
	}
	v, err := rn.runChild(job, runOrdinarily)
	if err != nil {
		v.Unfinished = err.Error()
	}
	return v
}

func (rn *runner) hasVirtualTime() bool { return strings.HasPrefix(rn.t.Name(), "Test") }

// relay reports the finding in a child process's verdict to the test. If the child ended early without one, relay logs
// a note, since silence would suggest that the machine has passed. part names the child's test in that note.
func (rn *runner) relay(v verdict, part string) {
	rn.t.Helper()
	switch {
	case v.Text != "":
		rn.reproCommand = rn.commandFor(v.Seed)
		rn.logOrFail(v.Text, v.Note)
	case v.setupFailed:
		rn.logOrFail(fmt.Sprintf("the tests in virtual time need a second process, which did not get through the set-up: %s\n"+
			"TestMain and the test run again there, with %s set. Leave out locks and fixed ports in that process.", v.Unfinished, childVariable), true)
	case v.Unfinished != "":
		rn.logOrFail(fmt.Sprintf("the test %s did not run to its end: %s", part, v.Unfinished), true)
	}
}

// relayPauses is like relay, for a job that tests pauses between commands. A slow state machine often reaches that
// job's time limit, so if at least one run finished, relayPauses only logs how many were skipped.
func (rn *runner) relayPauses(v verdict, job childJob) {
	rn.t.Helper()
	if v.Text == "" && v.Unfinished == outOfTime && v.Paused > 0 {
		if runs := len(pauses) + int(job.Last-job.First); v.Paused < runs {
			rn.t.Logf("skipped for time: %d of %d runs with pauses between commands", runs-v.Paused, runs)
		}
		return
	}
	rn.relay(v, "with pauses between commands")
}

// hasReported reports whether the child's finding in v is an error or a panic that this process has already reported
// itself.
func (rn *runner) hasReported(v verdict) bool {
	return slices.ContainsFunc(rn.failures, func(t *failure) bool {
		return strings.HasPrefix(v.Text, t.method+" failed") && strings.Contains(v.Text, t.text)
	})
}

// reporter is the callback through which a child process reports a finding and its seed. It is called again as the
// finding is shrunk; the last call counts.
type reporter func(f *finding, seed uint64)

// withPauses checks whether the time that passes between commands changes the state. It runs the first seed's command
// list with each delay in pauses. The other lists run only with the shortest delay: they are longer, and serve to reach
// rare commands. If only the snapshots differ, findUnseenClock looks for the cause.
func (rn *runner) withPauses(job childJob, emit reporter) {
	rn.pausing = true
	found := func(f *finding, seed uint64) bool {
		if f != nil {
			f.generated = f.script.commands()
			emit(f, seed) // report at once: the process may time out while the list is shrunk
			emit(rn.shrink(f, rn.noise[f.check], rn.deadlineIn(shrinkTime)), seed)
		}
		return f != nil
	}
	tryLongGap := false
	for seed, tried := job.First, pauses; seed <= job.Last; seed, tried = seed+1, pauses[:1] {
		rn.seed = seed
		for _, pause := range tried {
			w := clockCheck
			w.other.sleep = pause
			s := rn.generate(seed)
			base, other := rn.runScript(s, w.base), rn.runScript(s, w.other)
			f := rn.reproduce(&w, s, rn.judge(&w, s, base, other, nil))
			if (f == nil || f.note) && !sameContents(base, other) {
				if pause != pauses[0] {
					tryLongGap = true // last, since it is slow for a machine whose goroutines wake up often
				} else if found(rn.findUnseenClock(s, pause), seed) {
					return
				}
			}
			if found(f, seed) {
				return
			}
			rn.addTally(tally{Paused: 1})
		}
	}
	if tryLongGap {
		found(rn.findUnseenClock(rn.generate(job.First), longGap), job.First)
	}
}
