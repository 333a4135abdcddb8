package check

import (
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// pace is how far each replica has come. Timers and calls between canisters make rounds until a run ends, so its replicas need not end at one
// round. pace tells rounds that are under way from rounds that a replica was left without.
type pace struct {
	nodes   []standing
	excused []int
	// newest is the newest round of any replica, atHeal the newest when everything was healed, answered the newest that a client was told of.
	newest, atHeal, answered uint64
	// healed and ended are those events; their Kind is 0 until then.
	healed, ended history.Event
	// slow counts how often replicas were seen to be busy with each method.
	slow map[string]int
}

// standing is what one replica has come to.
type standing struct {
	up    bool
	round uint64
	// waiting is when it last got on or was seen busy, or fell behind if that was later.
	waiting time.Duration
	last    history.Event
}

// longestWait is how long a replica that is behind may apply nothing, and still count as at work.
const longestWait = 5 * time.Second

func (p *pace) learn(e *history.Event) {
	switch e.Kind {
	case history.Healed:
		p.healed, p.atHeal = *e, p.newest
	case history.Note:
		if methods, ok := e.Busy(); ok {
			if !strings.HasSuffix(methods, history.QuerySuffix) {
				p.nodes[e.Node-1].waiting = e.At
			}
			for method := range strings.SplitSeq(methods, ", ") {
				if !ofLife(method) { // installations compile, and are expected to take long
					p.slow[method]++
				}
			}
		}
	case history.Ended:
		p.ended = *e
	case history.Returned:
		if e.Outcome == history.OK {
			p.answered = max(p.answered, e.Round)
		}
	case history.Started, history.Installed, history.Applied:
		if e.Node != 0 {
			p.reach(e)
		}
	case history.Stopped, history.Crashed, history.Panicked, history.Diverged:
		if e.Node != 0 {
			n := &p.nodes[e.Node-1]
			n.up, n.last = false, *e
		}
	}
}

// reach notes that a replica is at a round.
func (p *pace) reach(e *history.Event) {
	if e.Round > p.newest {
		for i := range p.nodes {
			if p.nodes[i].round == p.newest {
				p.nodes[i].waiting = e.At
			}
		}
		p.newest = e.Round
	}
	n := &p.nodes[e.Node-1]
	if e.Round > n.round {
		n.waiting = e.At
	}
	n.up, n.round, n.last = true, e.Round, *e
}

// quietEnding reports whether everything was healed and the history has its end.
func (p *pace) quietEnding() bool { return p.healed.Kind != 0 && p.ended.Kind != 0 }

// leftBehind is the number of the first replica that is down in the end, or behind and not at work; 0 if there is none.
func (p *pace) leftBehind() int {
	for i, n := range p.nodes {
		atWork := n.round > p.atHeal && n.round >= p.answered && p.ended.At-n.waiting < longestWait
		if !slices.Contains(p.excused, i+1) && (!n.up || n.round < p.newest && !atWork) {
			return i + 1
		}
	}
	return 0
}

// complete is the newest round that was not under way when the run ended.
func (p *pace) complete() uint64 {
	round := p.newest
	if !p.quietEnding() || p.leftBehind() != 0 {
		return round
	}
	for i, n := range p.nodes {
		if !slices.Contains(p.excused, i+1) {
			round = min(round, n.round)
		}
	}
	return round
}
