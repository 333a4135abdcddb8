package main

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// tally sums up the runs of a search.
type tally struct {
	next         uint64 // the next seed to run
	done, failed int
	failures     map[string]*failure // keyed by the results of result.names
	passed       result              // the passing run with the lowest seed
	doubts       map[string]int
	remarks      map[string]bool
	empty        bool // the program has no test to run
	reachedOut   bool
}

// failure is one way in which the program fails, with the lowest seed that shows it.
type failure struct {
	result
	name    string
	count   int
	repeats string // says whether rerunning the seed gave the same failure; "" until that run has ended
}

func newTally(first uint64) tally {
	return tally{next: first, failures: map[string]*failure{}, doubts: map[string]int{}, remarks: map[string]bool{}}
}

// add counts a run, and reports whether it has failed in a way that is yet to be confirmed.
func (t *tally) add(r result) (isNew bool) {
	t.done++
	for _, doubt := range r.out.doubts {
		t.doubts[doubt]++
	}
	for _, remark := range r.out.remarks() {
		t.remarks[remark] = true
	}
	t.reachedOut = t.reachedOut || r.out.reachedOut
	if r.out.code == 0 {
		if t.done == t.failed+1 || r.seed < t.passed.seed {
			t.passed = r
		}
		t.empty = t.empty || bytes.HasPrefix(r.output, []byte(noTests))
		return false
	}
	t.failed++
	for _, name := range r.names() {
		f := t.failures[name]
		if f == nil {
			f = &failure{result: r, name: name}
			t.failures[name] = f
		}
		if f.count++; r.seed < f.seed {
			f.result = r
		}
		isNew = isNew || f.repeats == ""
	}
	return isNew
}

// failedTest matches the line that reports a failed top-level test. With go test -json, that line begins with the
// control character 0x16.
var failedTest = regexp.MustCompile(`(?m)^\x16?--- FAIL: (\S+)`)

var kindNames = map[exact.FindingKind]string{
	exact.Deadlock: "deadlock", exact.Leak: "leak", exact.Unfinished: "unfinished",
}

// names returns a name for each way in which a run has failed: each failing top-level test, and any deadlock, leak or
// timeout. If there is none of these, the name is the exit code.
func (r *result) names() (names []string) {
	for _, match := range failedTest.FindAllSubmatch(r.output, -1) {
		names = append(names, string(match[1]))
	}
	if f := r.out.finding; f != nil {
		names = append(names, strings.TrimSpace(f.Test+" ("+kindNames[f.Kind]+")"))
	}
	if len(names) == 0 {
		return []string{fmt.Sprintf("(exit code %d)", r.out.code)}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sorted returns the failures in the order of their seeds.
func (t *tally) sorted() []*failure {
	return slices.SortedFunc(maps.Values(t.failures), func(a, b *failure) int {
		return cmp.Or(cmp.Compare(a.seed, b.seed), cmp.Compare(a.name, b.name))
	})
}

func (t *tally) printDoubts() {
	for _, doubt := range slices.Sorted(maps.Keys(t.doubts)) {
		fmt.Fprintf(os.Stderr, "exactly: %d of them may differ in another run: %s\n", t.doubts[doubt], doubt)
	}
	for _, remark := range slices.Sorted(maps.Keys(t.remarks)) {
		fmt.Fprintln(os.Stderr, "exactly:", remark)
	}
}

// printTable prints a line for each failure.
func printTable(all []*failure, runs int) {
	table := tabwriter.NewWriter(os.Stderr, 0, 0, 2, ' ', 0)
	for _, f := range all {
		fmt.Fprintf(table, "exactly: %s\t%d of %d seeds\tfirst seed %d\n", f.name, f.count, runs, f.seed)
	}
	_ = table.Flush()
}
