package playback

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsm"
)

// A simulation executes each update on all replicas, again after restarts, and on its reference machine. A test that
// derives a key would take minutes if it were played as often as the others. So the methods that are slow in a test
// have a budget of fuel, also in the sequences of a search, which starts from the tests. A track that cannot afford a
// call goes on with the reply that another track has got for it.

const (
	// SlowFuel is the least fuel of a slow call.
	SlowFuel = 10_000_000
	// FirstFuel is for the first success of each method. Any two calls within the default limit of fuel fit, such as a
	// registration and a login.
	FirstFuel = 8_000_000_000
	// repeatFuel is for all other slow calls, and each played call adds fuelPerCall, so that a long run gets more.
	repeatFuel, fuelPerCall = 1_000_000_000, 1_000_000
)

// slowCalls is a Player's budget. Its zero value limits nothing.
type slowCalls struct {
	// methods has the methods that the budget applies to.
	methods map[methodKey]bool
	// firstFuelLeft and repeatFuelLeft are the rests of FirstFuel and repeatFuel. They may become negative.
	firstFuelLeft, repeatFuelLeft int64
	// firstCalls has the titles whose first slow call is in flight, or has succeeded.
	firstCalls map[string]bool
	// latest has the fuel of each call's latest slow execution. A call that was refused at once when it ran alone may
	// be slow in the state of a cluster.
	latest map[callKey]uint64
}

// charge is the fuel that a call in flight is expected to use.
type charge struct {
	fuel    int64
	isFirst bool
}

func newSlowCalls(s Script) slowCalls {
	return slowCalls{methods: s.slowMethods(), firstFuelLeft: FirstFuel, repeatFuelLeft: repeatFuel,
		firstCalls: map[string]bool{}, latest: map[callKey]uint64{}}
}

// slowMethods returns the methods that are slow in a test with limits.
func (s Script) slowMethods() map[methodKey]bool {
	methods := map[methodKey]bool{}
	for _, step := range slices.Concat(s.limitedTests()...) {
		if step.Fuel >= SlowFuel {
			methods[step.methodKey()] = true
		}
	}
	return methods
}

// RationsCalls reports whether a simulation plays some calls of s less often, because they are slow.
func (s Script) RationsCalls() bool { return len(s.slowMethods()) > 0 }

func (s *Step) methodKey() methodKey { return methodKey{s.Canister, s.Method} }

// slowPart returns fuel if it is that of a slow call, or else 0.
func slowPart(fuel uint64) int64 {
	if fuel < SlowFuel {
		return 0
	}
	return int64(fuel)
}

// chargeFor returns the charge for a step, and whether the budget has that much.
func (b *slowCalls) chargeFor(s *Step) (_ charge, isAffordable bool) {
	fuel := slowPart(max(s.Fuel, b.latest[s.key()]))
	if fuel == 0 || !b.methods[s.methodKey()] {
		return charge{}, true
	}
	isFirst := s.Succeeded && !b.firstCalls[s.title()] && fuel <= b.firstFuelLeft
	return charge{fuel: fuel, isFirst: isFirst}, isFirst || fuel <= b.repeatFuelLeft
}

// reserve takes the charge for a step that is about to be sent.
func (b *slowCalls) reserve(s *Step, c charge) {
	if c.isFirst {
		b.firstCalls[s.title()] = true
	}
	*b.account(c) -= c.fuel
}

// settle corrects the charge for a step by its result.
func (b *slowCalls) settle(s *Step, c charge, r fsm.Result) {
	b.repeatFuelLeft += fuelPerCall

	// A test's call may be slow only in the state that another test has made, as a login after its registration.
	// It is rationed only beside another slow method, for which the user has got the warning.
	if isLimited := s.OfTest && !s.Unlimited; isLimited && len(b.methods) > 0 && r.Fuel >= SlowFuel {
		b.methods[s.methodKey()] = true
	}
	if !b.methods[s.methodKey()] {
		return
	}

	if c.isFirst && !isSuccess(r) {
		delete(b.firstCalls, s.title())
	}

	if r.Fuel == 0 { // without an answer, the charge stands
		return
	}
	*b.account(c) += c.fuel - slowPart(r.Fuel)
	if r.Fuel >= SlowFuel {
		b.latest[s.key()] = r.Fuel
	}
}

func (b *slowCalls) account(c charge) *int64 {
	if c.isFirst {
		return &b.firstFuelLeft
	}
	return &b.repeatFuelLeft
}

// slowFuel returns the fuel of the slow calls of the given methods in s.
func (s Sequence) slowFuel(methods map[methodKey]bool) (sum int64) {
	for _, step := range s {
		if methods[step.methodKey()] {
			sum += slowPart(step.Fuel)
		}
	}
	return sum
}
