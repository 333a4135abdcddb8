package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"
)

// noTest is the entry of the processes that no test has started.
const noTest = "(builds, linters and the go command)"

// profile sums the CPU time of a process and its descendants by entry.
type profile struct {
	// root is the ID of that process.
	root int
	// foreign has the other processes that were there at the start. Reading them would be most of a sample's cost.
	foreign map[int]bool
	// live has the processes of the last sample, by their IDs.
	live map[int]*process
	// ended has the time of all earlier ones.
	ended map[string]time.Duration
}

// process is the last sample of a process.
type process struct {
	stat
	entry string
}

// newProfile returns the profile of a process that has no children yet.
func newProfile(proc fs.FS, root int) *profile {
	foreign := listProcesses(proc)
	delete(foreign, root)
	return &profile{root: root, foreign: foreign, live: map[int]*process{}, ended: map[string]time.Duration{}}
}

// sample reads the processes in proc.
func (p *profile) sample(proc fs.FS) {
	pids := listProcesses(proc)
	maps.DeleteFunc(p.foreign, func(pid int, _ bool) bool { return !pids[pid] }) // its ID may be used again
	maps.DeleteFunc(pids, func(pid int, _ bool) bool { return p.foreign[pid] })

	stats := readStats(proc, pids)
	p.retire(stats)

	children := map[int][]int{}
	for pid, s := range stats {
		children[s.parent] = append(children[s.parent], pid)
	}

	var visit func(pid int, parentEntry string)
	visit = func(pid int, parentEntry string) {
		now := &process{stat: stats[pid]}

		// An orphan keeps its entry. A process outside the tests is read again after an exec, as of a test binary.
		if old := p.live[pid]; old != nil && (old.entry != noTest || old.head == now.head) {
			now.entry = old.entry
		} else {
			now.entry = entryOf(proc, pid, parentEntry)
		}

		p.live[pid] = now
		for _, child := range children[pid] {
			visit(child, now.entry)
		}
	}
	visit(p.root, noTest)
}

// retire moves the processes that stats lacks from live to ended.
func (p *profile) retire(stats map[int]stat) {
	hasEnded := func(pid int, old *process) bool { return pid != p.root && stats[pid].started != old.started }
	for pid, old := range p.live {
		if !hasEnded(pid, old) {
			continue
		}

		// Its time is now a part of that of its nearest living ancestor, and must not count twice.
		ancestor := old.parent
		for p.live[ancestor] != nil && hasEnded(ancestor, p.live[ancestor]) {
			ancestor = p.live[ancestor].parent
		}
		p.ended[cmp.Or(p.live[ancestor], p.live[p.root]).entry] -= old.cpu
		p.ended[old.entry] += old.cpu
	}
	maps.DeleteFunc(p.live, hasEnded)
}

// report returns the total, and a line for each entry, the costliest first.
func (p *profile) report() (total time.Duration, lines []string) {
	times := maps.Clone(p.ended)
	for _, live := range p.live {
		times[live.entry] += live.cpu
	}

	byCost := func(a, b string) int { return cmp.Or(cmp.Compare(times[b], times[a]), cmp.Compare(a, b)) }
	for _, entry := range slices.SortedFunc(maps.Keys(times), byCost) {
		total += times[entry]
		lines = append(lines, fmt.Sprintf("%8.1f s  %s\n", times[entry].Seconds(), entry))
	}
	return total, lines
}
