package clustertest

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/fsm"
)

// nextTimer returns the time of the earliest timer, heartbeat or periodic call, or 0.
func (m *localMachine) nextTimer() (next int64) {
	for _, c := range m.canisters {
		if at := int64(min(c.Timer, 1<<62)); at != 0 && c.Life == fsm.Running && (next == 0 || at < next) {
			next = at
		}
		if c.Life == fsm.Running && hasHeartbeat(c) && (next == 0 || m.nextSecond() < next) {
			next = m.nextSecond()
		}
	}
	for _, due := range m.periodicCalls {
		if next == 0 || due < next {
			next = due
		}
	}
	return next
}

// nextSecond returns the start of the second after that of the programs' time.
func (m *localMachine) nextSecond() int64 {
	const second = int64(time.Second)
	return (m.x.Time()/second + 1) * second
}

func (m *localMachine) wakeTimers() {
	select {
	case m.timerChanged <- struct{}{}:
	default:
	}
}

// runTimers begins a round whenever a timer is due, until the machine stops.
func (m *localMachine) runTimers() {
	const shortestRound = time.Millisecond // a timer that is always due must let time pass
	for first := true; ; first = false {
		var due <-chan time.Time
		m.mu.Lock()
		if first && !m.stopped { // the installations may have made calls
			m.run.journal.applied(sim.AppliedRound{Result: &fsm.RoundResult{Round: m.round},
				Calling: m.startCalls(nil, 0)})
			m.judgeInvariants()
		}
		if m.timer != 0 && m.timer <= time.Now().Add(m.skipped).UnixNano() {
			m.advance(false)
		}
		m.callPeriodic()
		if m.timer = m.nextTimer(); m.timer != 0 {
			due = time.After(max(shortestRound, time.Until(time.Unix(0, m.timer))-m.skipped))
		}
		stopped := m.stopped
		m.mu.Unlock()
		if stopped {
			return
		}
		select {
		case <-due:
		case <-m.timerChanged:
			time.Sleep(shortestRound)
		}
	}
}

// startCalls starts the delivery of the calls between programs that are new. It returns the name of a program that has
// calls under way, or "".
func (m *localMachine) startCalls(executions []fsm.Execution, seed uint64) (calling string) {
	keys := m.x.Calls()
	for _, e := range executions { // Calls lacks those for which the caller does not wait
		for i := range e.Outcome.Calls {
			keys = append(keys, fsm.CallKey{From: e.FirstCall.From, Number: e.FirstCall.Number + uint64(i)})
		}
	}
	for i, k := range keys {
		if at := slices.IndexFunc(m.canisters, func(c fsm.ExploredCanister) bool { return c.ID == k.From }); at >= 0 {
			calling = m.canisters[at].Name
		}
		if !m.calls[k] {
			m.calls[k] = true
			go m.deliver(k, rand.New(rand.NewPCG(seed, uint64(len(keys)-i))), seed == 0)
		}
	}
	return calling
}

// deliver delivers the request and the response of a call between programs, each after a random delay.
func (m *localMachine) deliver(k fsm.CallKey, random *rand.Rand, calm bool) {
	const timeout = 5 * time.Minute // the longest for which a call can ask
	began := m.run.clock.now()
	for more := true; more; {
		delay, seed := between(random, latency, 10*latency), uint64(0)
		if !calm {
			delay, seed = between(random, latency, 200*latency), random.Uint64()
		}
		time.Sleep(delay)
		m.mu.Lock()
		m.countWork()
		more = m.deliverNext(k, seed, m.run.clock.since(began) > timeout)
		m.mu.Unlock()
	}
}

// deliverNext takes the call's next step, if one is possible. It reports whether the call is still under way.
func (m *localMachine) deliverNext(k fsm.CallKey, seed uint64, late bool) bool {
	if m.stopped {
		return false
	}
	possible := []fsm.Delivery{fsm.DeliverRequest, fsm.DeliverResponse}
	if late {
		possible = append(possible, fsm.TimeOut)
	}
	next := func() int {
		status := m.x.Call(k)
		return slices.IndexFunc(possible, func(d fsm.Delivery) bool { return status.Allows(k, d) })
	}
	if next() >= 0 {
		m.advance(false)
	}
	if i := next(); i >= 0 {
		m.step(nil, seed, func(s fsm.Steering) (fsm.StepResult, error) { return m.x.Deliver(k, possible[i], s) })
	}
	if status := m.x.Call(k); status.Waiting || status.Requested {
		return true
	}
	delete(m.calls, k)
	return false
}
