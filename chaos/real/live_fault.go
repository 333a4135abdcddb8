package real

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Limits of the faults of a Live cluster.
const (
	// safetyTimeout is how long a fault waits for a leader, or until the cluster can do without a replica's data.
	safetyTimeout = 10 * time.Second
	maxActive     = 64
)

// LiveFault describes a fault of a Live cluster.
type LiveFault struct {
	// Number counts the cluster's faults from 1.
	Number int `json:"number"`
	// Text is the fault in the plan language, with replica numbers in place of roles.
	Text string `json:"text"`
	// Nodes are the names of the replicas in nodes=.
	Nodes []string `json:"nodes"`
	// Deletes lists the paths that the fault deletes.
	Deletes []string `json:"deletes,omitempty"`
	// Corrupts lists the folders in which the fault changes a file. Such a fault is over when Live.Inject returns.
	Corrupts []string `json:"corrupts,omitempty"`
	// Ends is the time at which it ends by itself, or zero if it lasts until Live.Heal.
	Ends time.Time `json:"ends,omitzero"`
	// Warnings name the replicas that were already down or paused when the fault began.
	Warnings []string `json:"warnings,omitempty"`
	// Errors lists what went wrong while it was injected or undone.
	Errors []string `json:"errors,omitempty"`
}

// activeFault is a fault from its start until it is undone. Live.mu guards its LiveFault.
type activeFault struct {
	LiveFault
	fault  *plan.Fault
	end    context.CancelFunc
	undone chan struct{}
}

// Inject starts a fault such as "kill nodes=leader", and returns when it has taken hold. The fault ends after the given
// duration, or at Heal if that is 0. If it would delete or corrupt files, Inject first calls confirm, and returns that
// error if it is not nil. If ctx ends before the fault has taken hold, the fault ends too.
func (l *Live) Inject(ctx context.Context, text string, lasts time.Duration, confirm func(LiveFault) error) (
	LiveFault, error) {
	if l.run.net == nil {
		return LiveFault{}, errors.New("the cluster was started without faults")
	}
	f, err := parseLiveFault(text, len(l.run.members))
	if err == nil {
		err = l.resolve(ctx, f)
	}
	if err != nil {
		return LiveFault{}, err
	}
	a := &activeFault{LiveFault: l.describe(f), fault: f, undone: make(chan struct{})}
	if len(a.Deletes)+len(a.Corrupts) > 0 {
		if err := confirm(a.LiveFault); err != nil {
			return LiveFault{}, err
		}
		l.watcher.poll(ctx) // the answer may have taken long
	}
	inPlace, err := l.begin(a)
	if err != nil {
		return LiveFault{}, err
	}
	select {
	case err = <-inPlace:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		a.end()
		<-a.undone
		return LiveFault{}, err
	}
	if f.Kind == plan.CorruptPage { // nothing is left to undo later
		return l.undo([]*activeFault{a})[0], nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if lasts > 0 {
		a.Ends = time.Now().Add(lasts)
		timer := time.AfterFunc(lasts, a.end)
		go func() { <-a.undone; timer.Stop() }()
	}
	return a.LiveFault, nil
}

func (l *Live) name(number int) string { return l.cluster.Members()[number-1].ID }

func (l *Live) describe(f *plan.Fault) LiveFault {
	d := LiveFault{Text: textOf(*f), Nodes: []string{}}
	for _, n := range f.Nodes.Nodes {
		d.Nodes = append(d.Nodes, l.name(n))
		d.Deletes = append(d.Deletes, l.deletedPaths(f, n)...)
		if f.Kind == plan.CorruptPage {
			d.Corrupts = append(d.Corrupts, l.run.members[n-1].checkpointsDir())
		}
		if w := l.overlapWarning(f.Kind, n); w != "" {
			d.Warnings = append(d.Warnings, w)
		}
	}
	return d
}

// deletedPaths returns the paths that a fault deletes on one of its replicas.
func (l *Live) deletedPaths(f *plan.Fault, number int) []string {
	switch m := l.run.members[number-1]; f.Kind {
	case plan.Wipe:
		return m.wipedPaths(f.Mode)
	case plan.DeleteLog:
		return []string{filepath.Join(m.dir, layout.LogFile)}
	}
	return nil
}

// begin runs the fault's injector in a goroutine. The channel receives nil when the fault has taken hold, or the reason
// why it has not.
func (l *Live) begin(a *activeFault) (<-chan error, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.lifetime.Err() != nil:
		return nil, errors.New("the cluster is stopping")
	case len(l.active) >= maxActive:
		return nil, fmt.Errorf("%d faults are active, which is the limit: end some with cluster fault heal", maxActive)
	}
	l.begun++
	a.Number, a.fault.At = l.begun, time.Since(l.run.cycleStart)
	s := &injection{run: l.run, id: a.Number, fault: a.fault, numbers: a.fault.Nodes.Nodes}
	for _, n := range s.numbers {
		s.targets = append(s.targets, l.run.members[n-1])
	}
	s.ctx, a.end = context.WithCancel(l.lifetime)
	inPlace := make(chan error, 1)
	s.inPlace = sync.OnceFunc(func() {
		if !hitsProcess(s.fault.Kind) && s.links == 0 {
			inPlace <- fmt.Errorf("%s selects no link of this cluster", a.Text)
			return
		}
		inPlace <- l.checkDeleted(a)
	})
	injector := injectors[s.fault.Kind]
	if s.fault.Kind == plan.CorruptPage {
		injector = func(s *injection) { inPlace <- l.corruptPage(s) }
	}

	l.active = append(l.active, a)
	l.running.Go(func() { l.inject(s, a, injector) })
	return inPlace, nil
}

// checkDeleted returns an error if a path that the fault should have deleted still exists.
func (l *Live) checkDeleted(a *activeFault) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var deleted, kept []string
	for _, n := range a.fault.Nodes.Nodes {
		if slices.ContainsFunc(l.deletedPaths(a.fault, n), mayExist) {
			kept = append(kept, l.name(n))
		} else {
			deleted = append(deleted, l.name(n))
		}
	}
	if len(kept) == 0 {
		return nil
	}

	why := "the other replicas cannot do without it; wipe with mode=abrupt does not wait for them"
	if len(l.active) > 1 {
		why += ", and cluster fault heal ends the other faults"
	}
	if len(a.Errors) > 0 {
		why = strings.Join(a.Errors, "; ")
	}
	if len(deleted) > 0 {
		why += fmt.Sprintf("\nthe data of %s was deleted, and the fault has ended", strings.Join(deleted, ", "))
	}
	return fmt.Errorf("the data of %s was not deleted: %s", strings.Join(kept, ", "), why)
}

func mayExist(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// inject is the counterpart of run.inject.
func (l *Live) inject(s *injection, a *activeFault, injector func(*injection)) {
	defer close(a.undone)
	id := uint32(s.id)
	l.log.Info("fault begins", "number", id, "fault", a.Text)
	s.record(history.Event{Kind: history.FaultBegin, Fault: id, Text: a.Text})
	injector(s)
	s.net.Forget(s.id)
	s.mu.Lock()
	s.effects += s.effectCounts[id]
	delete(s.effectCounts, id)
	s.mu.Unlock()
	s.record(history.Event{Kind: history.FaultEnd, Fault: id, Text: a.Text, Count: s.effects})
	l.log.Info("fault ends", "number", id, "fault", a.Text)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active = slices.DeleteFunc(l.active, func(other *activeFault) bool { return other == a })
}

// noteError logs the error that an injector has recorded, and adds it to its fault.
func (l *Live) noteError(e history.Event) {
	l.log.Warn("fault fails", "number", e.Fault, "err", e.Text)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.active {
		if a.Number == int(e.Fault) {
			a.Errors = append(a.Errors, e.Text)
		}
	}
}

// isPaused reports whether a pause is active on a replica.
func (l *Live) isPaused(number int) bool { return l.isUnder(number, plan.Pause) }

// isUnder reports whether an active fault of one of the kinds has the replica in its nodes=.
func (l *Live) isUnder(number int, kinds ...plan.Kind) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.active, func(a *activeFault) bool {
		return slices.Contains(kinds, a.fault.Kind) && slices.Contains(a.fault.Nodes.Nodes, number)
	})
}

// Faults returns the active faults, oldest first.
func (l *Live) Faults() []LiveFault {
	l.mu.Lock()
	defer l.mu.Unlock()
	return descriptions(l.active)
}

// Heal ends all active faults, and returns them once they are undone. Restarted replicas may still have to catch up.
func (l *Live) Heal() []LiveFault {
	l.mu.Lock()
	ended := slices.Clone(l.active)
	l.mu.Unlock()
	return l.undo(ended)
}

// End is like Heal for the faults with the given numbers. If one of them is not active, it ends none.
func (l *Live) End(numbers ...int) ([]LiveFault, error) {
	l.mu.Lock()
	active := slices.Clone(l.active)
	l.mu.Unlock()

	for _, n := range numbers {
		if !slices.ContainsFunc(active, func(a *activeFault) bool { return a.Number == n }) {
			return nil, fmt.Errorf("fault %d is not active: cluster fault lists the active ones", n)
		}
	}
	return l.undo(slices.DeleteFunc(active, func(a *activeFault) bool { return !slices.Contains(numbers, a.Number) })), nil
}

// undo ends faults, and returns them once they are undone.
func (l *Live) undo(ended []*activeFault) []LiveFault {
	for _, a := range ended {
		a.end()
	}
	for _, a := range ended {
		<-a.undone
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return descriptions(ended)
}

func descriptions(faults []*activeFault) []LiveFault {
	all := []LiveFault{}
	for _, a := range faults {
		all = append(all, a.LiveFault)
	}
	return all
}
