package dryrun

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// askQueries compares the answers of the queries that both versions have.
func (r *rehearsal) askQueries() error {
	probes := r.queryProbes()
	if len(probes) == 0 {
		r.report.NotAsked = "the program has no method with //lockstep:query"
		return nil
	}
	if err := r.callAll(probes, beforeUpgrade, r.old.saved); err != nil {
		return err
	}
	if err := r.callAll(probes, afterUpgrade, r.next.saved); err != nil {
		return err
	}

	for _, p := range probes {
		for _, s := range []side{beforeUpgrade, afterUpgrade} {
			for _, c := range p.calls {
				c.answers[s] = r.answerTo(p, c, s, c.results[s])
			}
		}
		r.noteFailures(p)
		p.dropUnchanged()
	}
	if err := r.excludeChance(probes); err != nil {
		return err
	}

	for _, p := range probes {
		r.reportPanics(p)
		r.reportAnswers(p)
		r.report.Queries = append(r.report.Queries, p.Method)
	}
	return nil
}

// queryProbes returns a probe for each query of either version.
func (r *rehearsal) queryProbes() (probes []*probe) {
	old, next := r.old.forClients(r.old.module.Queries), r.next.forClients(r.next.module.Queries)
	unasked := func(name, reason string) *probe { return &probe{Name: name, Gaps: []string{reason}} }

	all := slices.Concat(old, next)
	slices.Sort(all)
	for _, export := range slices.Compact(all) {
		switch {
		case !slices.Contains(old, export):
			probes = append(probes, unasked(r.next.sourceName(export), "only the new version has this query"))
		case !slices.Contains(next, export):
			probes = append(probes, unasked(r.old.sourceName(export), "only the old version has this query"))
		default:
			p := r.newProbe(&r.old, export, len(old))
			r.useJSON(p)
			probes = append(probes, p)
		}
	}
	return probes
}

func (p *probe) difference(c *call) *difference {
	return p.unordered.compare(c.answers[beforeUpgrade], c.answers[afterUpgrade])
}

// dropUnchanged keeps the calls whose answers differ. The first for each field come first, since few are listed.
func (p *probe) dropUnchanged() {
	var first, further []*call
	seen := map[string]bool{}
	for _, c := range p.calls {
		switch d := p.difference(c); {
		case d == nil:
		case seen[d.field]:
			further = append(further, c)
		default:
			seen[d.field] = true
			first = append(first, c)
		}
	}
	p.calls = append(first, further...)
}

// reportAnswers counts the changed answers among the calls that are left, and lists the first.
func (r *rehearsal) reportAnswers(p *probe) {
	for _, c := range p.calls {
		if c.panicsNewly() {
			continue
		}
		if p.Changed++; p.Changed > listedAnswers {
			continue
		}

		d := p.difference(c)
		example := Answer{Call: r.callText(p, c), Path: display.Shortened(d.path), Before: answerText(d.before),
			After: answerText(d.after)}
		if d.isOrder {
			example.After += " (another order)"
		}
		p.Examples = append(p.Examples, example)
	}
}
