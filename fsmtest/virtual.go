package fsmtest

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// clock checks that delays between commands do not change the state. It needs virtual time.
var clock = check{
	name:     "clock",
	alike:    []variant{{}},
	headline: "the machine depends on the time that passes between commands",
	sides:    [2]string{"at once", "with pauses"},
	reason:   "Each replica applies a command at another time, and some do years later. A time or a time-out belongs into a command of the leader.",
	pastime:  true,
}

// childVariable is the environment variable that holds a child process's job.
const childVariable = "FSMTEST_CHILD"

// childJob is the task that a child process runs in virtual time.
type childJob struct {
	Run         identity      // the call of Run that the job belongs to
	Part        string        // clock or cluster
	First, Last uint64        // seeds
	Rounds      int           // how often clusters go through the seeds
	Most        time.Duration // after this time no new cluster is started; 0 for no limit
	Manner      manner
	Order       int    // of goroutines, in an exact process
	File        string // for what it finds

	hurried bool // the test uses its default time limits; an exact process must not depend on that
}

// manner selects how a child process runs. It is encoded as a single digit, so that the two deterministic modes
// allocate identically until there is a finding.
type manner uint8

const (
	ordinary    manner = iota
	exactSearch        // ends at its first finding
	exactShrink        // also shrinks the finding
)

// limit is the time after which the process is killed.
func (e childJob) limit() time.Duration {
	switch {
	case e.Part == clockPart:
		return clockTime + childGrace
	case e.hurried && e.Manner == exactSearch:
		return 4 * stallTime // it cannot measure real time itself
	case e.hurried, e.Most > 0:
		return e.Most + childGrace
	}
	return time.Duration(e.Last-e.First+2) * childGrace
}

// The parts of a test that need virtual time.
const (
	clockPart   = "clock"
	clusterPart = "cluster"
)

// pauses are the delays between commands. The longer ones ensure that midnight passes. They are slow for a machine
// whose goroutines wake up often, so the shorter ones run first, and the process exits when its time is up.
var pauses = []time.Duration{61 * time.Second, 90 * time.Minute}

// verdict is the result that a child process reports.
type verdict struct {
	tally
	Text       string // the report; "" if nothing was found
	Note       bool
	Seed       uint64
	Trace      string // the first report, with its virtual time and the runtime's next random number: only equal runs share it
	Unfinished string // why the job did not finish

	unreached bool // the process started, but did not reach its call of Run
}

// inVirtualTime reruns the test in a separate process with virtual time (testing/synctest). The runtime kills that
// process if the machine does something that a bubble forbids, which does not count as a failure of the machine.
func (rn *runner) inVirtualTime(e childJob) verdict {
	if !rn.hasVirtualTime() {
		return verdict{}
	}
	v, err := rn.send(e, runOrdinarily)
	if err != nil {
		v.Unfinished = err.Error()
	}
	return v
}

func (rn *runner) hasVirtualTime() bool { return virtualTime && strings.HasPrefix(rn.t.Name(), "Test") }

// relay reports a child's finding. If the child ended early without one, a note says so: silence would mean that the
// machine has passed.
func (rn *runner) relay(v verdict, part string) {
	rn.t.Helper()
	switch {
	case v.Text != "":
		rn.again = rn.command(v.Seed)
		rn.say(v.Text, v.Note)
	case v.unreached:
		rn.say(fmt.Sprintf("the tests in virtual time need a second process, which did not get through the set-up: %s\n"+
			"TestMain and the test run again there, with %s set. Leave out locks and fixed ports in that process.", v.Unfinished, childVariable), true)
	case v.Unfinished != "":
		rn.say(fmt.Sprintf("the test %s did not run to its end: %s", part, v.Unfinished), true)
	}
}

// hasTold reports whether a child's finding is an error or a panic that this process has reported too.
func (rn *runner) hasTold(v verdict) bool {
	return slices.ContainsFunc(rn.troubles, func(t *trouble) bool {
		return strings.HasPrefix(v.Text, t.during+" failed") && strings.Contains(v.Text, t.text)
	})
}

// teller receives the result of a seed. It may be called more than once; the last call counts.
type teller func(f *finding, seed uint64)

// withPauses checks whether the time between two commands changes the state. The first list runs with every pause. The
// others run only with the shortest: they are longer, and contain the rare commands.
func (rn *runner) withPauses(e childJob, tell teller) {
	rn.pausing = true
	for seed, tried := e.First, pauses; seed <= e.Last; seed, tried = seed+1, pauses[:1] {
		for _, pause := range tried {
			w := clock
			w.other.sleep = pause
			s := rn.draw(seed)
			if f := rn.recurring(&w, s, rn.try(&w, s, nil)); f != nil {
				f.drawn = s.commands()
				tell(f, seed) // report at once: the process may time out while the list is shrunk
				tell(rn.shrink(f, rn.heard[&w], rn.after(shrinkTime)), seed)
				return
			}
		}
	}
}
