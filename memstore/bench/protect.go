package bench

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/memstore"
)

// protect measures the tracker that auto takes in a container: against cow, and at three sizes of memory.
func (b *run) protect() error {
	file, err := contentsFile(b.config.Dir, smallPages)
	if err != nil {
		return err
	}
	defer file.Close()
	for _, s := range scenarios(smallPages) {
		b.config.Progress("protect: " + s.name)
		if err := b.againstCow(s, source{file: file, copy: !s.restored}); err != nil {
			return err
		}
	}
	return b.protectSizes()
}

// scenario is a sequence of messages that write to one memory.
type scenario struct {
	name     string
	pages    memstore.PageCount
	restored bool // each repetition begins with a restore from a checkpoint file
	messages []Pattern
	repeats  int
}

func scenarios(pages int) []scenario {
	then := func(first Pattern, n int, rest Pattern) []Pattern {
		all := []Pattern{first}
		for range n {
			all = append(all, rest)
		}
		return all
	}
	small, all, tenth := scatteredFresh(), random("all", pages), random("10 %", pages/10)
	list := []scenario{
		{name: "every page, in order", messages: []Pattern{sequential(pages)}, repeats: 9},
		{name: "every page, in random order", messages: []Pattern{all}, repeats: 9},
		{name: "10 % of pages, new each time", messages: []Pattern{tenth}, repeats: 25},
		{name: "every page, then 20 small messages", messages: then(all, 20, small), repeats: 3},
		{name: "restore, then every page", restored: true, messages: []Pattern{all}, repeats: 9},
		{name: "restore, then 1 small message", restored: true, messages: []Pattern{small}, repeats: 25},
		{name: "restore, then 10 small messages", restored: true, messages: then(small, 9, small), repeats: 25},
		{name: "restore, then 100 small messages", restored: true, messages: then(small, 99, small), repeats: 5},
	}
	for i := range list {
		list[i].pages = memstore.PageCount(pages)
	}
	return list
}

// againstCow records the median CPU time of a scenario under protect and under cow, with the commits. The two take
// turns.
func (b *run) againstCow(s scenario, from source) error {
	return b.with(memstore.TrackerProtect, from, s.pages, false, func(protect series) error {
		return b.with(memstore.TrackerCow, from, s.pages, false, func(cow series) error {
			var cpu [2][]time.Duration
			for n := range s.repeats {
				for k, subject := range []series{protect, cow} {
					total, err := b.play(s, subject.(*tracked), from, n)
					if err != nil {
						return err
					}
					cpu[k] = append(cpu[k], total)
				}
			}
			ours, _, _ := summary(cpu[0])
			theirs, _, _ := summary(cpu[1])
			b.figure(fmt.Sprintf("protect, %d MiB: %s", s.pages.Bytes()>>20, s.name), "at most cow",
				fmt.Sprintf("%.2fx: %.0f us / %.0f us", ratio(ours, theirs), micros(ours), micros(theirs)),
				ratio(ours, theirs) <= 1, map[string]float64{"protect": micros(ours), "cow": micros(theirs)})
			return nil
		})
	})
}

// play runs repetition n of a scenario, and returns its CPU time with the commits.
func (b *run) play(s scenario, t *tracked, from source, n int) (total time.Duration, err error) {
	if s.restored { // the earlier repetitions' pages are not in the file
		if t, err = newTracked(b.workshop, b.store, t.config.Tracker.(memstore.Tracker), from, s.pages, false); err != nil {
			return 0, err
		}
		defer t.close()
	}
	b.heat()
	for i, p := range s.messages {
		if err := b.ctx.Err(); err != nil {
			return 0, err
		}
		one, err := t.message("write", p, n*len(s.messages)+i+1, s.restored && i == 0)
		if err != nil {
			return 0, err
		}
		total += one.CPU + one.Save
	}
	return total, nil
}

// protectSizes records the cost of a small message in fully written memories of three sizes, which take turns.
func (b *run) protectSizes() error {
	const work, turns, messages = "protect: 10 scattered pages of 40 MiB, 400 MiB, 4 GiB", 60, 20
	if free := AvailableMemory(); free < bigNeeds {
		b.result.Figures = append(b.result.Figures, display.Figure{Work: work,
			Failed: fmt.Sprintf("not run: %d MiB of memory are free, %d wanted", free>>20, bigNeeds>>20)})
		return nil
	}
	defer settleHeap()
	var subjects []series
	for _, fill := range []Pattern{dense(40 << 20), dense(400 << 20), sequential(bigPages)} {
		b.config.Progress(fmt.Sprintf("protect: filling %d MiB", fill.Pages*memstore.PageSize>>20))
		s, err := b.subject(memstore.TrackerProtect, source{}, memstore.PageCount(fill.Pages), false)
		if err != nil {
			return err
		}
		defer s.close()
		if _, err := b.repeat(s, "write", fill, 1, 0); err != nil {
			return err
		}
		subjects = append(subjects, s)
	}
	var cpu [3][]time.Duration
	for n := range turns * len(subjects) * messages {
		k := n / messages % len(subjects)
		one, err := subjects[k].message("write", scatteredFresh(), n+2, false)
		if err != nil {
			return err
		}
		cpu[k] = append(cpu[k], one.CPU)
	}
	var median [3]time.Duration
	for k := range cpu {
		median[k], _, _ = summary(cpu[k])
	}
	growth := ratio(median[2], median[0])
	b.figure(work, "4 GiB at most 1.3x of 40 MiB",
		fmt.Sprintf("%.0f, %.0f and %.0f us: %.2fx", micros(median[0]), micros(median[1]), micros(median[2]), growth),
		growth <= 1.3, map[string]float64{"40 MiB": micros(median[0]), "400 MiB": micros(median[1]), "4 GiB": micros(median[2])})
	return nil
}
