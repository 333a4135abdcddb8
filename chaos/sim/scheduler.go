package sim

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// faultScheduler begins and ends the plan's faults. It never waits for a replica, which may be blocked by a fault that
// a later step ends.
type faultScheduler struct {
	*injector
	start time.Time
	// steps are those still to come, in order.
	steps []plan.Step
	// active holds the faults that have begun, by number. waiting holds the faults that still wait for their
	// plan.Moment, or for the lag after it.
	active  map[int]endFunc
	waiting map[int]*occurrence
	// provoking holds the faults for which checkpoints are requested (provoke.go). Closing a channel ends that.
	provoking map[int]chan struct{}
}

// occurrence is a plan.Moment and the number of the replica on which it occurred. subject is 0 while the moment is
// still awaited.
type occurrence struct {
	moment  plan.Moment
	subject int
}

// moments notifies the faultScheduler when a replica reaches a plan.Moment that a fault waits
// for.
type moments struct {
	occurred chan occurrence

	mu      sync.Mutex
	awaited []plan.Moment
}

// momentDelay is the virtual time for which a replica waits at an awaited moment, so that the fault begins first.
const momentDelay = time.Microsecond

// notify tells the faultScheduler that a moment has occurred on replica subject, if a fault is waiting for it. It then
// sleeps briefly so that the fault can begin, so the caller must hold no locks.
func (m *moments) notify(moment plan.Moment, subject int) {
	m.mu.Lock()
	awaited := slices.Contains(m.awaited, moment)
	m.mu.Unlock()
	if !awaited {
		return
	}
	select {
	case m.occurred <- occurrence{moment, subject}:
		time.Sleep(momentDelay)
	default: // the queue is full because the faultScheduler is busy ending a fault: drop the occurrence
	}
}

// runFaults begins and ends the plan's faults at their scheduled times, and returns when Time.Run is over.
func (c *injector) runFaults() {
	s := &faultScheduler{injector: c, start: time.Now(), steps: c.plan.Steps(), active: map[int]endFunc{},
		waiting: map[int]*occurrence{}, provoking: map[int]chan struct{}{}}

	// A moment may insert an earlier step during a sleep, so each turn looks for the next step anew.
	for !c.isCalm() {
		now := time.Since(s.start)
		next := c.plan.Time.Run
		if len(s.steps) > 0 {
			next = s.steps[0].At
		}

		switch {
		case now < next:
			s.sleep(next - now)
		case len(s.steps) == 0:
			return
		default:
			step := s.steps[0]
			s.steps = s.steps[1:]
			s.runStep(step)
		}
	}
	s.endFaults()
}

// sleep waits for d, or until an awaited moment occurs or a Turn with Calm set ends the faults.
func (s *faultScheduler) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.calm:
	case o := <-s.moments.occurred:
		s.schedule(o)
	}
}

// schedule handles the occurrence o of a [plan.Moment], such as an election. It queues the begin and end steps of the
// faults that were waiting for o, and an end step for each active fault that o ends.
func (s *faultScheduler) schedule(o occurrence) {
	for _, number := range slices.Sorted(maps.Keys(s.waiting)) {
		wanted := s.waiting[number]
		if wanted.moment != o.moment || wanted.subject != 0 {
			continue
		}
		if begin, end, ok := s.plan.Faults[number-1].Aimed(time.Since(s.start)); ok {
			wanted.subject = o.subject
			s.stopProvoking(number)
			s.insert(plan.Step{At: begin, Fault: number, Begin: true})
			s.insert(plan.Step{At: end, Fault: number})
		}
	}
	for _, number := range slices.Sorted(maps.Keys(s.active)) {
		if s.plan.Faults[number-1].Ends == o.moment {
			s.insert(plan.Step{At: time.Since(s.start), Fault: number})
		}
	}
	s.updateAwaited()
}

// insert adds a step to the sorted list, after any other steps with the same time.
func (s *faultScheduler) insert(step plan.Step) {
	i := slices.IndexFunc(s.steps, func(s plan.Step) bool { return s.At > step.At })
	if i < 0 {
		i = len(s.steps)
	}
	s.steps = slices.Insert(s.steps, i, step)
}

// updateAwaited updates moments.awaited to the moments that faults are waiting for, so that replicas report only those.
func (s *faultScheduler) updateAwaited() {
	s.moments.mu.Lock()
	defer s.moments.mu.Unlock()
	s.moments.awaited = s.moments.awaited[:0]
	for _, o := range s.waiting {
		if o.subject == 0 {
			s.moments.awaited = append(s.moments.awaited, o.moment)
		}
	}
	for number := range s.active {
		if ends := s.plan.Faults[number-1].Ends; ends != "" {
			s.moments.awaited = append(s.moments.awaited, ends)
		}
	}
}

// runStep begins or ends a fault, as step says. A fault that waits for a plan.Moment has two pairs of steps. The pair
// from the plan starts and stops the waiting. The pair that faultScheduler.schedule adds when the moment occurs begins
// and ends the fault itself.
func (s *faultScheduler) runStep(step plan.Step) {
	f, o := &s.plan.Faults[step.Fault-1], s.waiting[step.Fault]
	defer s.updateAwaited()
	switch {
	case !step.Begin:
		s.endFault(step.Fault)
	case f.When != "" && o == nil:
		s.waiting[step.Fault] = &occurrence{moment: f.When}
		s.provokeMoment(step.Fault)
	default:
		delete(s.waiting, step.Fault)
		s.recordBegin(step.Fault)
		roles := s.rolesAt(o)
		begun := injection{f, step.Fault, roles, f.Nodes.Resolve(roles)}
		s.active[step.Fault] = injectors[f.Kind](s.injector, begun)
		s.provokeEffect(begun)
		if f.For == 0 {
			s.endFault(step.Fault)
		}
	}
}

func (c *cluster) currentRoles() plan.Roles {
	return plan.Roles{Replicas: len(c.members), Leader: c.currentLeader()}
}

// rolesAt returns the replicas' current roles. If o is not nil, its replica is the Subject. If o marks the start of a
// leadership (AtElected or AtFirstWrite), that replica is also the Leader.
func (c *injector) rolesAt(o *occurrence) plan.Roles {
	roles := c.currentRoles()
	if o != nil {
		roles.Subject = o.subject
		if o.moment == plan.AtFirstWrite || o.moment == plan.AtElected { // the old leader may not know yet
			roles.Leader = o.subject
		}
	}
	return roles
}

func (s *faultScheduler) recordBegin(number int) {
	s.mu.Lock()
	s.faultsBegun++
	s.mu.Unlock()
	line := s.plan.Faults[number-1].String()
	s.record(history.Event{Kind: history.FaultBegin, Fault: uint32(number), Text: line})
	if t := s.opts.test; t != nil {
		t.app.FaultBegan(line)
	}
}

// endFault ends a fault, unless it is over. A fault whose moment has not come is recorded as one without an effect.
func (s *faultScheduler) endFault(number int) {
	s.stopProvoking(number)
	end, begun := s.active[number]
	var hits uint64
	switch {
	case s.waiting[number] != nil:
		delete(s.waiting, number)
		s.recordBegin(number)
	case !begun:
		return
	case end != nil:
		hits = end()
	}
	delete(s.active, number)
	s.record(history.Event{Kind: history.FaultEnd, Fault: uint32(number), Text: s.plan.Faults[number-1].String(),
		Count: hits})
}

// endFaults ends all active faults early, at a Turn with Calm set. It does nothing if the run has failed, since the run
// is then over.
func (s *faultScheduler) endFaults() {
	defer s.updateAwaited()
	defer clear(s.active)
	clear(s.waiting)
	for _, number := range slices.Sorted(maps.Keys(s.provoking)) {
		s.stopProvoking(number)
	}
	if s.hasFailed() {
		return
	}
	for _, number := range slices.Sorted(maps.Keys(s.active)) {
		s.endFault(number)
	}
}
