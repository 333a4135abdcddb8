package playback

import (
	"bytes"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// Unit tests share their setup, and a setup such as "create the pool 10.20.0.0/29" succeeds only once on a cluster. So
// a track whose call is refused goes on with the reply that the same call has got for another track. These rules apply
// only to the calls of tests, so other corpora play as they would without them.

// MarkAsTest notes that s comes from a unit test.
func (s Sequence) MarkAsTest() {
	for i := range s {
		s[i].OfTest = true
	}
}

// LiftLimits lets a test play without the limits on waits and slow calls, as it did when it was saved.
func (s Sequence) LiftLimits() {
	for i := range s {
		s[i].Unlimited = true
	}
}

func (s Sequence) isTest() bool { return len(s) > 0 && s[0].OfTest }

func (s Sequence) isLimited() bool { return s.isTest() && !s[0].Unlimited }

// limitedTests returns the tests to which the limits on waits and slow calls apply.
func (s Script) limitedTests() Script {
	return slices.DeleteFunc(slices.Clone(s), func(test Sequence) bool { return !test.isLimited() })
}

// precedent is the latest success on the cluster of an update that a test makes.
type precedent struct {
	// sent is as in track, and nil before the first success.
	sent  map[scalar]scalar
	reply []byte
	// renewed is the scalar for which a new name has made the call succeed, or zero.
	renewed scalar
	// refusals counts the tracks since then for which no variation of the call has succeeded.
	refusals int
}

// After maxRefusals, only one track in retryEvery still makes the call.
const maxRefusals, retryEvery = 2, 8

// callKey identifies a rehearsed call. A search that has started from a test repeats its calls.
type callKey struct{ canister, method, arg string }

func (s *Step) key() callKey { return callKey{s.Canister, s.Method, string(s.Arg)} }

// methodKey names a method of a canister.
type methodKey struct{ canister, method string }

// unitTests is what a Player knows of the tests in its script.
type unitTests struct {
	// tests and others split the script.
	tests, others Script
	// tested has the methods that succeed in a test.
	tested     map[methodKey]bool
	precedents map[callKey]*precedent
}

func newUnitTests(script Script) unitTests {
	u := unitTests{tested: map[methodKey]bool{}, precedents: map[callKey]*precedent{}}
	for _, s := range script {
		if !s.isTest() {
			u.others = append(u.others, s)
			continue
		}

		u.tests = append(u.tests, s)
		for _, step := range s {
			if step.Succeeded {
				u.tested[step.methodKey()] = true
			}
			if step.Succeeded && !step.Query {
				u.precedents[step.key()] = &precedent{}
			}
		}
	}
	return u
}

// hasOnlyTests reports whether no search has covered the methods that the tests leave out.
func (u *unitTests) hasOnlyTests() bool { return len(u.tests) > 0 && len(u.others) == 0 }

func (u *unitTests) isTested(m workload.Message) bool {
	return u.tested[methodKey{m.Canister, m.Method}]
}

// candidates returns the sequences of which a new track plays one. Many tests must not crowd out those of a search.
func (p *Player) candidates() Script {
	switch {
	case len(p.tests) == 0 || len(p.others) == 0:
		return p.script
	case p.random.IntN(2) == 0:
		return p.tests
	}
	return p.others
}

// precedentOf returns the precedent of the first step of t, or nil if it has none yet or is not meant to succeed.
func (u *unitTests) precedentOf(t *track) *precedent {
	if known := u.precedents[t.steps[0].key()]; known != nil && known.sent != nil && t.steps[0].Succeeded {
		return known
	}
	return nil
}

// noteSuccess makes the successful first step of t a precedent, if a test has that call.
func (u *unitTests) noteSuccess(t *track, reply []byte) {
	known := u.precedents[t.steps[0].key()]
	if known == nil {
		return
	}
	known.sent, known.reply = maps.Clone(t.sent), bytes.Clone(reply)
	known.refusals = 0
	if t.renewed != (scalar{}) {
		known.renewed = t.renewed
	}
}

// chooseRenewed mostly gives the first step of t a new name where that has helped before. The other tracks share their
// names, and so meet each other's state.
func (p *Player) chooseRenewed(t *track) {
	t.renewed = scalar{}
	known := p.precedentOf(t)
	if known != nil && t.retries == 0 && slices.Contains(t.novel(), known.renewed) && p.random.IntN(4) > 0 {
		t.renewed = known.renewed
	}
}

// adopt lets t go on as if its first step had succeeded, if that has a precedent.
func (u *unitTests) adopt(t *track) {
	if known := u.precedentOf(t); known != nil {
		known.refusals++
		t.sent = known.sent
		t.learn(known.reply)
	}
}

// skipRefused drops the first steps of t that the cluster keeps refusing. It leaves at least one. A long test keeps
// all: pick has chosen it for a step without a wait, and the next one's wait might outlast another long test's.
func (p *Player) skipRefused(t *track) {
	for len(t.steps) > 1 && t.retries == 0 && !t.isLong {
		known := p.precedentOf(t)
		isHopeless := known != nil && known.refusals >= maxRefusals && known.renewed == (scalar{})
		if !isHopeless || p.random.IntN(retryEvery) == 0 {
			return
		}
		p.adopt(t)
		t.steps = t.steps[1:]
	}
}
