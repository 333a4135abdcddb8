package plant

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// plantedRun is the history of a run, with the times at which its planted bug acted.
type plantedRun struct {
	events []history.Event
	acts   []act
}

func readRun(t *testing.T, j sim.Job) *plantedRun {
	t.Helper()
	read := func(path string) []byte {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	l, err := history.Read(bytes.NewReader(read(j.History)), j.History, 0)
	if err != nil {
		t.Fatal(err)
	}
	r := &plantedRun{events: l.Events}
	for _, line := range strings.Split(string(read(j.Logs)), actPrefix)[1:] {
		var a act
		var at time.Duration
		if _, err := fmt.Sscanf(line, actFormat, &at, &a.replica, &a.entry, &a.call, &a.unsynced); err != nil {
			t.Fatal(err)
		}
		a.at = epoch.Add(at)
		r.acts = append(r.acts, a)
	}
	return r
}

// naming is how a verdict names an act of the bug.
type naming string

const (
	direct naming = "direct" // in the moment, or in what follows at once
	linked naming = "linked" // as a later consequence of the moment, or as the origin of what fails
	missed naming = "MISSED"
)

const (
	// atOnce is within how long a message has had its effects.
	atOnce = 50 * time.Millisecond
	// oneStep is the time of a write to the log, or of a message on its way: so far an act may lie from its event.
	oneStep = time.Millisecond
)

// judge compares the events that a verdict names with the bug's acts. It has no special cases for particular bugs.
func (r *plantedRun) judge(c *check.Certain) naming {
	if c.Start { // the line tells Next alone
		if r.isOwn(c.Next) {
			return linked
		}
		return missed
	}
	switch {
	case slices.ContainsFunc(slices.Concat(c.Events, c.Sequels), func(e history.Event) bool { return r.isOwn(&e) }), r.isOwn(c.Entry), r.isOwn(c.Next) && c.Next.At-c.At <= atOnce:
		return direct
	case r.isOwn(c.Next), r.isOwn(c.Origin):
		return linked
	}
	return missed
}

// isOwn reports whether the bug has acted in an event.
func (r *plantedRun) isOwn(e *history.Event) bool {
	return e != nil && slices.ContainsFunc(r.acts, func(a act) bool {
		since := epoch.Add(e.At).Sub(a.at)
		switch {
		case a.unsynced > 0 && e.Kind == history.Crashed:
			return int(e.Node) == a.replica && 0 <= since && since <= a.unsynced
		case a.call != 0 || e.Op != 0:
			return e.Op == a.call
		case e.Kind == history.Appended || e.Kind == history.Applied:
			return e.Index == a.entry || a.entry == 0 && a.unsynced == 0 && r.applies(a, e.Index)
		}
		return a.entry == 0 && int(e.Node) == a.replica && since.Abs() <= oneStep
	})
}

// applies reports whether a replica applied an entry at the instant of its act. The layers below the state machine do not know the entry.
func (r *plantedRun) applies(a act, entry uint64) bool {
	return slices.ContainsFunc(r.events, func(e history.Event) bool {
		return e.Kind == history.Applied && e.Index == entry && int(e.Node) == a.replica && epoch.Add(e.At).Equal(a.at)
	})
}

// tooEarly reports a wrong event, which judge should reject. Everything right after it counts as its consequence.
func (r *plantedRun) tooEarly(c *check.Certain, v *check.Verdict) *check.Certain {
	leading := slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Checker == v.Leading })
	m := check.Moment{At: c.At - 4*atOnce, Events: r.events, Violation: *v.Findings[leading].Violation, Doomed: r.events, Escaped: r.events}
	return m.Certain()
}
