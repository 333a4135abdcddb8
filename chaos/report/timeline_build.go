package report

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/textfile"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// bins is the number of equal time intervals into which the timeline divides a run. The page can zoom in, and
// downsamples to fit its width.
const bins = 1200

// maxMarks limits the events on the replicas' timelines, maxFaults the faults, and maxWords the bytes of each
// description. The newest are kept, because a failing run ends near its failure.
const (
	maxMarks  = 4000
	maxFaults = 2000
	maxWords  = 300
)

// painter builds the timeline of a history in one pass.
type painter struct {
	drawing
	step   time.Duration
	open   []span
	rounds []uint64
	bands  map[uint32]int
	// invoked holds the start of each call that has not returned.
	invoked   map[uint64]time.Duration
	latencies latencies
	// drawn holds, for each replica, the time bin of the last checkpoint drawn on its timeline. Checkpoints too close
	// to that one are not drawn.
	drawn []int
	// describe returns the text of a point.
	describe func(*history.Event) string
}

// picture builds the timeline of a history in memory.
func picture(l *history.Log, v check.Verdict) *drawing {
	o := newOutline(l.Header)
	for i := range l.Events {
		o.observe(&l.Events[i])
	}
	p := newPainter(o)
	for i := range l.Events {
		p.event(&l.Events[i])
	}
	p.agreement(l)
	return p.finish(v)
}

// newPainter returns a painter for the history that o outlines. The caller passes every event to event, and the events
// of every round to agreement.
func newPainter(o *outline) *painter {
	n, end := o.header.Replicas, o.end
	p := &painter{step: end/bins + 1, open: make([]span, n), rounds: make([]uint64, n), drawn: make([]int, n),
		bands: map[uint32]int{}, invoked: map[uint64]time.Duration{}, describe: (*history.Event).String}
	p.End, p.Step, p.Healed = end.Seconds(), p.step.Seconds(), -1
	p.Nodes, p.Faults, p.Problems = make([]lane, n), []band{}, []problem{} // the page's script wants lists, also empty ones
	p.Strip = make([]int, bins)
	for i := range p.Nodes {
		p.Nodes[i] = lane{Roles: []span{}, Rounds: make([]uint64, bins), Points: []point{}}
	}
	for i := range p.Calls {
		p.Calls[i] = make([]int, bins)
	}
	return p
}

// words truncates a description to maxWords bytes, and escapes its control codes: a script shows it as it is.
func words(text string) string {
	text = textfile.Escape(text, "\n\t")
	if len(text) <= maxWords {
		return text
	}
	return strings.ToValidUTF8(text[:maxWords], "") + " …"
}

func (p *painter) bin(t time.Duration) int { return min(int(t/p.step), bins-1) }

func (p *painter) event(e *history.Event) {
	switch e.Kind {
	case history.FaultBegin:
		p.bands[e.Fault] = len(p.Faults)
		p.Faults = append(p.Faults, band{From: e.At.Seconds(), Fault: e.Fault, Text: words(e.Text), Open: true})
	case history.FaultEnd:
		if i, ok := p.bands[e.Fault]; ok {
			p.Faults[i].To, p.Faults[i].Struck, p.Faults[i].Open = e.At.Seconds(), e.Count, false
		}
	case history.Healed:
		p.Healed = e.At.Seconds()
	case history.Invoked:
		if !e.Command { // as in the verdict's totals
			p.invoked[e.Op] = e.At
		}
	case history.Returned:
		p.returned(e)
	}
	if e.Node != 0 {
		p.node(e, int(e.Node)-1)
	}
}

func (p *painter) returned(e *history.Event) {
	began, ok := p.invoked[e.Op]
	if !ok {
		return
	}
	delete(p.invoked, e.Op)
	b := p.bin(e.At)
	p.Calls[e.Outcome-history.OK][b]++
	if e.Outcome == history.OK {
		p.latencies.add(b, e.At-began)
	}
}

func (p *painter) node(e *history.Event, n int) {
	p.follows(e, n)
	switch e.Kind {
	case history.Applied:
		p.rounds[n], p.Newest = e.Round, max(p.Newest, e.Round)
	case history.Started:
		p.rounds[n] = e.Round
		p.is(n, e, "follower")
		p.point(n, e, "start")
	case history.Stopped, history.Crashed, history.Panicked, history.Diverged:
		p.is(n, e, "down")
		p.point(n, e, map[history.Kind]string{history.Panicked: "bad", history.Diverged: "bad"}[e.Kind])
	case history.RoleChanged:
		p.is(n, e, e.Role.String())
	case history.Published:
		if b := p.bin(e.At); p.drawn[n] == 0 || b >= p.drawn[n]+bins/200 { // closer ones cannot be told apart
			p.drawn[n] = b
			p.point(n, e, "checkpoint")
		}
	case history.Installed:
		p.rounds[n] = max(p.rounds[n], e.Round)
		p.point(n, e, "install")
	case history.CheckpointRefused, history.CheckpointUnread, history.InstallFailed, history.Damaged, history.Truncated:
		p.point(n, e, "note")
	case history.Stuck:
		p.point(n, e, "bad")
	}
	p.fill(n, e.At)
}

// fill records replica n's current round in the time bin of t. It stores the round plus one, so that finish can tell
// which bins had no event.
func (p *painter) fill(n int, t time.Duration) { p.Nodes[n].Rounds[p.bin(t)] = p.rounds[n] + 1 }

// is ends replica n's current span at the time of e, and starts a span in the given role, which may be "down".
func (p *painter) is(n int, e *history.Event, what string) {
	p.close(n, e.At)
	p.open[n] = span{From: e.At.Seconds(), Is: what, Term: e.Term}
}

// follows marks leader or candidate n as a follower if e implies that it has stepped down, since not every history
// records that change. That is so if, in a later term, n votes for another replica or appends or applies an entry. It
// is also so if a candidate applies an entry of its own term.
func (p *painter) follows(e *history.Event, n int) {
	switch e.Kind {
	case history.Voted, history.Appended, history.Applied:
	default:
		return
	}
	was := p.open[n]
	lost := e.Term > was.Term || e.Term == was.Term && was.Is == "candidate" && e.Kind == history.Applied
	if (was.Is == "leader" || was.Is == "candidate") && lost && e.Peer != e.Node {
		p.is(n, e, "follower")
	}
}

func (p *painter) close(n int, t time.Duration) {
	s := p.open[n]
	if s.To = t.Seconds(); s.Is != "" && s.To > s.From {
		p.Nodes[n].Roles = append(p.Nodes[n].Roles, s)
	}
}

func (p *painter) point(n int, e *history.Event, kind string) {
	if kind == "" {
		return
	}
	p.Nodes[n].Points = append(p.Nodes[n].Points, point{e.At.Seconds(), kind, words(p.describe(e))})
}

func (p *painter) finish(v check.Verdict) *drawing {
	for n := range p.Nodes {
		p.close(n, time.Duration(p.End*float64(time.Second)))
		last := uint64(0)
		for b, r := range p.Nodes[n].Rounds { // 0 is "nothing new"
			if r != 0 {
				last = r - 1
			}
			p.Nodes[n].Rounds[b] = last
		}
	}
	p.latencies.closeBefore(bins)
	p.Latency = [2][]int64{p.latencies.median[:], p.latencies.p99[:]}
	for i := range p.Faults {
		if p.Faults[i].Open {
			p.Faults[i].To = p.End
		}
	}
	p.newestMarks()
	if n := len(p.Faults) - maxFaults; n > 0 {
		p.Left, p.Faults = n, p.Faults[n:]
	}
	for _, found := range violations(v) {
		text := ViolationText(&v, found)
		p.Problems = append(p.Problems,
			problem{min(found.At.Seconds(), p.End), found.Checker, words(text.String()), text})
	}
	if c := v.Certain; c != nil {
		text := wording.Format("The run could only fail %s", CertainText(c))
		p.Problems = append(p.Problems, problem{min(c.At.Seconds(), p.End), "certain", text.String(), text})
	}
	return &p.drawing
}

// newestMarks drops the oldest events from the replicas' timelines if there are more than maxMarks. Events that show a
// failure are always kept.
func (p *painter) newestMarks() {
	var times []float64
	for _, l := range p.Nodes {
		for _, m := range l.Points {
			times = append(times, m.At)
		}
	}
	if len(times) <= maxMarks {
		return
	}
	slices.Sort(times)
	p.Marked = times[len(times)-maxMarks]
	for n := range p.Nodes {
		l := &p.Nodes[n]
		l.Points = slices.DeleteFunc(l.Points, func(m point) bool { return m.At < p.Marked && m.Kind != "bad" })
	}
}
