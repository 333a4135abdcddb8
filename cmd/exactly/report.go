package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

const (
	notChecked = "the program exited before its tests ended, so it was not checked for leaks"
	reachedOut = "the program tried to reach the host's network, which -net private hides"
)

func (o *outcome) unfinished() bool { return o.finding != nil && o.finding.Kind == exact.Unfinished }

// report prints exactly's own messages about a run: any deadlock, leak or timeout, and why the run may not repeat.
func (o *outcome) report(to io.Writer) {
	o.printFinding(to)
	o.printDoubts(to)
}

// printFinding prints a deadlock, a leak or a timeout, with its goroutines.
func (o *outcome) printFinding(to io.Writer) {
	f := o.finding
	if f == nil {
		return
	}
	where := ""
	if f.Test != "" {
		where = " in " + f.Test
	}
	switch f.Kind {
	case exact.Deadlock:
		fmt.Fprintf(to, "exactly: deadlock%s: nothing can wake it\n", where)
	case exact.Leak:
		fmt.Fprintln(to, "exactly: leak: after the last test, these goroutines are blocked for good")
	case exact.Unfinished:
		fmt.Fprintf(to, "exactly: unfinished%s after %v of real time, so it has not passed; -limit sets that time\n",
			where, o.limit)
	}
	if f.Goroutines != "" {
		fmt.Fprint(to, "\n", f.Goroutines)
	}
}

// printDoubts prints the run's error, the reasons why another run of the same seed may differ, and its remarks.
func (o *outcome) printDoubts(to io.Writer) {
	if o.err != nil {
		fmt.Fprintln(to, "exactly:", o.err)
	}
	for _, doubt := range o.doubts {
		fmt.Fprintln(to, "exactly: another run of this seed may differ:", doubt)
	}
	for _, remark := range o.remarks() {
		fmt.Fprintln(to, "exactly:", remark)
	}
}

// remarks returns notes on the limitations of a run: missing system features, a leak check that could not be made, and
// attempts to reach the host's network from a private one.
func (o *outcome) remarks() (remarks []string) {
	for _, lack := range o.lacks {
		remarks = append(remarks, "the program ran without "+lack)
	}
	if o.unchecked {
		remarks = append(remarks, notChecked)
	}
	if o.reachedOut {
		remarks = append(remarks, reachedOut)
	}
	return remarks
}

// printDelay prints, after a failure, for how long in total the seed has delayed goroutines. The test may have failed
// only because its deadline is shorter than that.
func (o *outcome) printDelay(to io.Writer) {
	if o.code != 0 && o.interrupt == 0 && o.finding == nil && o.delay > 0 {
		fmt.Fprintf(to, "exactly: this seed held goroutines back for %v in all, as a busy machine might. "+
			"If a shorter deadline was missed, raise it and search again.\n", o.delay.Round(time.Microsecond))
	}
}

// explain prints, after a test binary has failed without -orders, how running under exactly differs from running
// normally, in case the test depends on that. It prints nothing for other programs, which may exit non-zero on purpose.
func (o *outcome) explain(to io.Writer, asked *config) {
	if o.code == 0 || o.code >= exitFailed || o.finding != nil || asked.orders ||
		!strings.HasSuffix(asked.program[0], ".test") {
		return
	}
	fmt.Fprintf(to, `exactly: seed %d fails. If the test passes without exactly, it may count on one of these:
  an order   it had one processor, as with GOMAXPROCS=1, and a goroutine ran until it waited; -orders tries others
  speed      files and short computations took no time, and a clock read 0.1 to 9 microseconds
  the date   its clock began on 2026-01-01
`, asked.seed)
}
