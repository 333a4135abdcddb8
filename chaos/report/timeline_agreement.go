package report

import (
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// witnessed records the reports of one round's root: the first root reported, a bit set of the reporting replicas, and
// whether any of them differed (bad). bin is the time bin of the first differing report, or else of the first report.
type witnessed struct {
	root  pagetrie.Hash
	nodes uint64
	bin   int
	bad   bool
}

// agreement adds the rounds of l to drawing.Strip. l must hold all reports of these rounds.
func (p *painter) agreement(l *history.Log) {
	seen := map[uint64]*witnessed{}
	for i := range l.Events {
		switch e := &l.Events[i]; e.Kind {
		case history.RolledBack: // the numbers of later rounds are used again
			for round, w := range seen {
				if round > e.Round {
					p.strip(w)
					delete(seen, round)
				}
			}
		case history.Applied:
			w := seen[e.Round]
			if w == nil {
				w = &witnessed{root: e.Root, bin: p.bin(e.At)}
				seen[e.Round] = w
			}
			w.nodes |= 1 << (e.Node - 1)
			if e.Root != w.root && !w.bad {
				w.bad, w.bin = true, p.bin(e.At)
			}
		}
	}
	for _, w := range seen {
		p.strip(w)
	}
}

// strip adds a round to its time bin, which shows the worst state of its rounds.
func (p *painter) strip(w *witnessed) {
	const none, single, equal, different = 0, 1, 2, 3
	switch state := &p.Strip[w.bin]; {
	case w.bad || *state == different:
		*state = different
	case w.nodes&(w.nodes-1) == 0:
		*state = single
	case *state == none:
		*state = equal
	}
}
