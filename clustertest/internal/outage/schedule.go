package outage

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

const (
	// shortest and longest bound a generated outage. In a long run, one may also last half of the run.
	shortest, longest = 300 * time.Millisecond, 8 * time.Second
	// early is the time by which an outage is shortened. A round length would end together with a caller's timeout, and
	// the order of the two would vary from run to run.
	early = 137 * time.Microsecond
	// maxClocks bounds the clocks of a caller, whose paths may contain IDs. Further calls share one.
	maxClocks = 64
	// One clock in dueAtOnce is due from the start, so that short tests have outages too.
	dueAtOnce = 8
	// stopLength is that of a generated Stop. betweenStops keeps a process up for most of a run.
	stopLength, betweenStops = 3500 * time.Millisecond, 12 * time.Second
)

// Caller is the sender of requests.
type Caller struct {
	// Name is unique in the run, and outlasts crashes.
	Name      string
	IsProcess bool
}

// Config describes the outages of a run.
type Config struct {
	// Kinds are those to generate, and Listed are outages that are given.
	Kinds  []Kind
	Listed []Outage
	// Elapsed returns the time since the start of the test's function.
	Elapsed func() time.Duration
	// Outages end Recovery before Duration.
	Duration, Recovery time.Duration
	// Random returns the random source with the given name.
	Random func(name string) *rand.Rand
}

// Schedule holds the outages of a run. It is safe for concurrent use.
type Schedule struct {
	config Config
	// processKinds and clientKinds are the kinds that generate chooses from.
	processKinds, clientKinds []Kind

	mu      sync.Mutex
	waiting []*Active // listed and scripted outages that have not struck
	callers map[string]*callerState
	struck  []Outage
}

type callerState struct {
	active []*Active // may include some that have ended
	clocks map[string]*clock
	// nextStop is the earliest time of a generated Stop.
	nextStop time.Duration
}

// clock says when a call is next struck.
type clock struct {
	random *rand.Rand
	due    time.Duration
	// stopDue is due for the kind Stop. It has a random source of its own, so that stops take no turn of other kinds.
	stopDue time.Duration
}

// Active is an outage that has struck.
type Active struct {
	Outage
	isScripted bool
	done       chan struct{}
	end        func()
}

func newActive(o Outage) *Active {
	a := &Active{Outage: o, done: make(chan struct{})}
	a.end = sync.OnceFunc(func() { close(a.done) })
	return a
}

// Done returns a channel that is closed when the outage ends.
func (a *Active) Done() <-chan struct{} { return a.done }

// Hurry ends the outage now, unless a script has set its length. It reports whether it has.
func (a *Active) Hurry() bool {
	if a.isScripted || a.hasEnded() {
		return false
	}
	a.end()
	return true
}

// Is reports whether a, which may be nil, is of the given kind.
func (a *Active) Is(k Kind) bool { return a != nil && a.Kind == k }

func (a *Active) hasEnded() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// New returns the schedule of a run.
func New(c Config) *Schedule {
	s := &Schedule{config: c, callers: map[string]*callerState{}, processKinds: withoutStop(c.Kinds),
		clientKinds: slices.DeleteFunc(slices.Clone(c.Kinds), Kind.NeedsProcess)}
	for _, o := range c.Listed {
		s.waiting = append(s.waiting, newActive(o))
	}
	return s
}

// Script adds an outage for the next matching call. end ends it, or withdraws it if it has not struck.
func (s *Schedule) Script(o Outage) (end func()) {
	a := newActive(o)
	a.isScripted = true

	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, a)
	return a.end
}

// Struck returns the outages that have begun, each with its caller, call and time.
func (s *Schedule) Struck() []Outage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.struck)
}

// Current returns an outage of the caller that lasts and has one of the kinds, or nil.
func (s *Schedule) Current(c Caller, kinds ...Kind) *Active {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.stateOf(c).active {
		if slices.Contains(kinds, a.Kind) {
			return a
		}
	}
	return nil
}

// stateOf returns the state of a caller, without the outages that have ended.
func (s *Schedule) stateOf(c Caller) *callerState {
	state := s.callers[c.Name]
	if state == nil {
		state = &callerState{clocks: map[string]*clock{}}
		s.callers[c.Name] = state
	}
	state.active = slices.DeleteFunc(state.active, (*Active).hasEnded)
	return state
}

// Route is the way that a call takes.
type Route int

const (
	// OverHTTP is through the caller's own network.
	OverHTTP Route = iota
	// Direct bypasses that network, so the call can begin only a Stop.
	Direct
)

// Strike returns the outage that begins with a call, or nil.
func (s *Schedule) Strike(c Caller, call string, route Route) *Active {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, now := s.stateOf(c), s.config.Elapsed()
	left := s.config.Duration - s.config.Recovery - now

	// A late request and a stop leave the caller's requests alone, so another outage can begin meanwhile.
	isBusy := slices.ContainsFunc(state.active, func(a *Active) bool { return a.Kind != Late && a.Kind != Stop })
	isFree := !isBusy && left >= shortest
	isDue := func(a *Active) bool {
		fits := a.matches(c, call) && (route == OverHTTP || a.Kind == Stop)
		return fits && !a.hasEnded() && (a.isScripted || (isFree && a.At <= now))
	}

	var a *Active
	if i := slices.IndexFunc(s.waiting, isDue); i >= 0 {
		a = s.waiting[i]
		s.waiting = slices.Delete(s.waiting, i, i+1)
	} else if isFree && route == OverHTTP {
		a = s.generate(c, call, now)
	}
	if a == nil && isFree && left >= stopLength {
		a = s.generateStop(c, call, now)
	}
	if a == nil {
		return nil
	}

	a.Process, a.Call, a.At = c.Name, call, now
	if !a.isScripted {
		a.For = min(a.For, left)
	}
	if a.For > 0 {
		time.AfterFunc(a.For-early, a.end)
	}
	state.active = append(state.active, a)
	s.struck = append(s.struck, a.Outage)
	return a
}

// generate returns an outage with a kind and a length if the call's clock is due, and otherwise nil.
func (s *Schedule) generate(c Caller, call string, now time.Duration) *Active {
	kinds := s.clientKinds
	if c.IsProcess {
		kinds = s.processKinds
	}
	if len(kinds) == 0 {
		return nil
	}

	k := s.clockOf(c, call)
	if now < k.due {
		return nil
	}
	length := float64(shortest) * math.Exp(k.random.Float64()*s.spread())
	o := Outage{Kind: kinds[k.random.IntN(len(kinds))], For: time.Duration(length)}
	k.due = now + o.For + s.gap(k.random)
	return newActive(o)
}

// generateStop is generate for the kind Stop.
func (s *Schedule) generateStop(c Caller, call string, now time.Duration) *Active {
	if !c.IsProcess || !slices.Contains(s.config.Kinds, Stop) {
		return nil
	}
	state, k := s.callers[c.Name], s.clockOf(c, call)
	if now < max(state.nextStop, k.stopDue) {
		return nil
	}

	// The other calls have their turn before this one has another.
	state.nextStop = now + betweenStops
	k.stopDue = now + 2*betweenStops
	return newActive(Outage{Kind: Stop, For: stopLength})
}

func (s *Schedule) clockOf(c Caller, call string) *clock {
	clocks := s.callers[c.Name].clocks
	if clocks[call] == nil && len(clocks) >= maxClocks {
		call = ""
	}
	if clocks[call] == nil {
		k := &clock{random: s.config.Random("outages of " + c.Name + " " + call)}
		if k.random.IntN(dueAtOnce) != 0 {
			k.due = s.gap(k.random)
		}
		k.stopDue = time.Duration(s.config.Random("stop of " + c.Name + " " + call).Int64N(int64(betweenStops)))
		clocks[call] = k
	}
	return clocks[call]
}

// spread returns the logarithm of the ratio of the longest outage to the shortest. The lengths' logarithms are uniform.
func (s *Schedule) spread() float64 {
	return math.Log(float64(max(longest, s.config.Duration/2)) / float64(shortest))
}

// gap returns the time between two outages of one call. Its mean is 2, 4 or 8 times their mean length, by the run.
func (s *Schedule) gap(random *rand.Rand) time.Duration {
	meanLength := float64(shortest) * math.Expm1(s.spread()) / s.spread()
	factor := 2 << s.config.Random("gaps between outages").IntN(3)
	return time.Duration(random.ExpFloat64() * meanLength * float64(factor))
}
