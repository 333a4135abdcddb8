package dryrun

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Go's random generator lies in the program's memory, so a query repeats its answer until the state changes. An upgrade
// seeds the generator anew, and with it the order of maps. Only further upgrades therefore show which answers differ by
// chance.

const (
	// maxRepeats suits a map of two entries, which has the same order seven times out of eight.
	minRepeats, maxRepeats = 2, 48
	// repeatFuel bounds the repeats beyond minRepeats, and repeatBytes the replies that they read.
	repeatFuel  = 20_000_000_000
	repeatBytes = 4 * totalReplyBytes
)

// repetition is a running excludeChance.
type repetition struct {
	*rehearsal
	fuel, replyBytes uint64 // spent so far
}

// excludeChance repeats the upgrade with other seeds, and removes the calls whose answers differ by chance.
func (r *rehearsal) excludeChance(probes []*probe) error {
	rep := &repetition{rehearsal: r}
	isOpen := func(p *probe) bool { return len(p.calls) > 0 }
	for slices.ContainsFunc(probes, isOpen) && rep.mayContinue() {
		if err := rep.repeat(probes); err != nil {
			return err
		}
	}

	for _, p := range probes {
		if len(p.unordered) > 0 {
			p.addGap("the order of a list is random, and was not compared")
		}
		if p.Random > 0 {
			p.addGap(display.Count(uint64(p.Random), "answer") + " varied by chance")
		}
		if isOpen(p) && r.report.Repeats < maxRepeats {
			p.addGap(fmt.Sprintf("the changes may be chance: the fuel sufficed for %d repeats", r.report.Repeats))
		}
	}
	return nil
}

func (r *repetition) mayContinue() bool {
	isAffordable := r.fuel < repeatFuel && r.replyBytes < repeatBytes
	return r.report.Repeats < minRepeats || r.report.Repeats < maxRepeats && isAffordable
}

func (r *repetition) repeat(probes []*probe) error {
	if err := r.explorer.Restore(r.old.saved); err != nil {
		return err
	}
	r.collectIfDue()

	r.report.Repeats++
	result, err := r.upgrade(uint64(r.report.Repeats), nil)
	if err != nil {
		return err
	}
	r.fuel += result.Fuel
	if !succeeded(result) {
		const reason = "with other random numbers, the upgrade fails"
		if !slices.Contains(r.report.NotCompared, reason) {
			r.report.NotCompared = append(r.report.NotCompared, reason)
		}
		return nil
	}

	// A query's crypto/rand depends only on the number of the round, and each message takes one.
	for i := 0; i < r.report.Repeats && err == nil; i++ {
		err = r.start()
	}
	for i := 0; i < len(probes) && err == nil; i++ {
		err = r.askAgain(probes[i])
	}
	return err
}

func (r *repetition) askAgain(p *probe) error {
	knownLists := len(p.unordered)
	var stable []*call
	for i, c := range p.calls {
		// While a method shows no randomness, its first calls stand for all.
		isSteady := r.report.Repeats > minRepeats && p.Random == 0 && len(p.unordered) == 0
		if isSteady && i >= listedAnswers {
			stable = append(stable, c)
			continue
		}

		result, err := r.send(p, c, afterUpgrade)
		if err != nil {
			return err
		}
		r.fuel += result.Fuel
		r.replyBytes += uint64(len(result.Reply))

		first := c.results[afterUpgrade]
		isSame := result.Status == first.Status && bytes.Equal(result.Reply, first.Reply)
		if isSame || p.unordered.learn(c.answers[afterUpgrade], r.answerTo(p, c, afterUpgrade, result)) {
			stable = append(stable, c)
		} else {
			p.Random++
		}
	}

	p.calls = stable
	if len(p.unordered) > knownLists {
		p.dropUnchanged()
	}
	return nil
}

// learn adds the lists whose order differs between two answers of one version. It reports whether nothing else differs.
func (u unordered) learn(first, second any) bool {
	for {
		d := u.compare(first, second)
		if d == nil || !d.isOrder {
			return d == nil
		}
		u[d.field] = true
	}
}
