package fuzz

import (
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file lists the options among which a walk chooses for each value of a call (see draftBuilder.decide). An option
// is a way to get a value, such as "an ID from an earlier reply" or "a round constant". Each option has a prior weight,
// which a decisionPoint adjusts by how often the option leads to a successful call.

// The options for the caller.
const (
	callerActor      = iota // one of the walk's few users
	callerPrevious          // the caller of the previous call
	callerOfDonor           // the caller of draftBuilder.donor
	callerOwner             // the owner of the canisters
	callerSuccessful        // the caller of a successful call of this method
	callerNamed             // a principal in an earlier argument or reply
	callerAny               // any of stepGenerator.allCallers
)

var callerPriors = [...]float64{callerActor: 6, callerPrevious: 2, callerOfDonor: 2, callerOwner: 1,
	callerSuccessful: 0.5, callerNamed: 1, callerAny: 0.5}

// callerFrom returns the encoded caller that an option gives, or nil.
func (d *draftBuilder) callerFrom(s *decisionPoint, option int) []byte {
	switch option {
	case callerActor:
		return value.EncodePrincipal(generate.Pick(d, d.Callers))
	case callerPrevious:
		return d.w.history.caller()
	case callerOfDonor:
		return d.donor.caller()
	case callerOwner:
		return value.EncodePrincipal(d.r.Owner())
	case callerSuccessful:
		return s.pickSuccessful(d.valueGenerator)
	case callerNamed:
		return encodedOf(d.recentFact(func(f *value.Fact) bool {
			return f.Class == value.Principal && d.w.generator.isUser(f.Encoded)
		}))
	}
	return value.EncodePrincipal(generate.Pick(d, d.w.generator.allCallers))
}

// The options that integers, principals, times, texts and blobs share. Each class numbers its own from sharedOptions
// on.
const (
	optionGeneral    = iota // a value from package generate, as in all other strategies
	optionSuccessful        // the value at this position in a successful call
	optionRecent            // a value in an earlier argument or reply
	optionLabel             // like optionRecent, from a field with the same name
	optionDonor             // a value in the argument or reply of draftBuilder.donor
	optionRefusal           // a value in the error that the previous try returned
	sharedOptions
)

// factFrom returns a value of class c, or nil, for one of the options that reuse a fact: a value of an earlier message.
func (d *draftBuilder) factFrom(option int, c value.Class, at argPosition) *value.Fact {
	ofClass := func(f *value.Fact) bool { return f.Class == c }
	labelled := func(f *value.Fact) bool { return f.Class == c && f.Label == at.label }
	var facts []value.Fact
	switch {
	case option == optionRecent:
		return d.recentFact(ofClass)
	case option == optionLabel:
		return d.recentFact(labelled)
	case option == optionRefusal:
		facts = d.w.Stats.Messages.Facts(d.w.drafts.refusal)
	case d.donor != nil:
		facts = d.donor.facts
	}
	if f := d.pickFact(facts, labelled); f != nil && d.WithProbability(70) {
		return f
	}
	return d.pickFact(facts, ofClass)
}

const (
	principalCaller   = sharedOptions + iota // the caller of this call
	principalActor                           // one of the walk's few users
	principalCanister                        // a random canister
)

var principalPriors = [...]float64{optionGeneral: 0.5, optionSuccessful: 0.3, optionRecent: 1, optionLabel: 0.5,
	optionDonor: 1, optionRefusal: 0.2, principalCaller: 2, principalActor: 6, principalCanister: 0.5}

func (d *draftBuilder) decidePrincipal(at argPosition) []byte {
	return d.decide(at, d.favoring(optionDonor, principalPriors[:]), func(s *decisionPoint, option int) []byte {
		switch option {
		case optionGeneral:
			return value.EncodePrincipal(d.Principal())
		case optionSuccessful:
			return s.pickSuccessful(d.valueGenerator)
		case principalCaller:
			return value.EncodePrincipal(d.Caller)
		case principalActor:
			return value.EncodePrincipal(generate.Pick(d, d.Callers))
		case principalCanister:
			return value.EncodePrincipal(d.canisterPrincipal())
		}
		return encodedOf(d.factFrom(option, value.Principal, at))
	})
}

const (
	bytesName   = sharedOptions + iota // one of a few words
	bytesLength                        // a length at or just over a common limit
	bytesWord                          // a word in the module
)

var bytesPriors = [...]float64{optionGeneral: 2, optionSuccessful: 1, optionRecent: 1, optionLabel: 2, optionDonor: 2,
	optionRefusal: 0.1, bytesName: 3, bytesLength: 1.5, bytesWord: 0.5}

// typedPriors allow only the shared options. They are for the Go types whose new values only package generate can make:
// times, enums, arrays, and texts that are parsed.
var typedPriors = [sharedOptions]float64{optionGeneral: 4, optionSuccessful: 1, optionRecent: 1, optionLabel: 2,
	optionDonor: 2, optionRefusal: 0.1}

func (d *draftBuilder) decideTime(t *candid.Type, at argPosition) []byte {
	return d.decide(at, typedPriors[:], func(s *decisionPoint, option int) []byte {
		switch option {
		case optionGeneral:
			return d.AppendValue(nil, t, at.depth)
		case optionSuccessful:
			return s.pickSuccessful(d.valueGenerator)
		}
		return encodedOf(d.factFrom(option, at.class, at))
	})
}

func (d *draftBuilder) decideBytes(t *candid.Type, at argPosition) []byte {
	c, priors := value.ClassOf(t), bytesPriors[:]
	if hint := d.HintOf(t); t.GoExamples() != nil || hint.Length > 0 || len(hint.Declared.Strings) > 1 {
		priors = typedPriors[:]
	}
	return d.decide(at, d.favoring(optionDonor, priors), func(s *decisionPoint, option int) []byte {
		switch option {
		case optionGeneral:
			return d.AppendValue(nil, t, at.depth)
		case optionSuccessful:
			return s.pickSuccessful(d.valueGenerator)
		case bytesName:
			if c == value.Blob && d.WithProbability(70) { // subaccounts and hashes
				return value.AppendContents(nil, c, append(make([]byte, 31), byte(d.IntN(3))))
			}
			return value.AppendContents(nil, c, strconv.AppendInt([]byte("sample"), int64(d.IntN(4)), 10))
		case bytesLength:
			n := generate.Pick(d, []int{3, 8, 16, 20, 32, 32, 64, 100, 128, 256, 1024}) + d.IntN(2)
			return value.AppendContents(nil, c, slices.Repeat([]byte{'a' + byte(d.IntN(3))}, n))
		case bytesWord:
			if words := d.words[d.target.Canister]; len(words) > 0 {
				return value.AppendContents(nil, c, generate.Pick(d, words))
			}
			return nil
		}
		return encodedOf(d.factFrom(option, c, at))
	})
}

const (
	integerSmall    = sharedOptions + iota // 0 to 4
	integerShare                           // a count, a number of days, a percentage, or basis points
	integerAmount                          // a small multiple of walkProfile.amountUnit
	integerConstant                        // a round constant of the module
	integerRelated                         // derived from an earlier integer; see valueGenerator.related
	integerSibling                         // derived from another integer of this call
	integerDuration                        // a period of the application, in nanoseconds, seconds or hours
	integerDeadline                        // a timestamp: now, or one such period ahead
	// Option integerLookup+i is a value in the reply of query i of draftGenerator.queries.
	integerLookup
)

var everydayNumbers = []int64{1, 2, 3, 5, 6, 7, 10, 12, 14, 20, 24, 25, 30, 30, 50, 60, 75, 90, 100, 180, 365}

var integerPriors = [integerLookup]float64{optionGeneral: 1, optionSuccessful: 1, optionRecent: 1.5, optionLabel: 1.5,
	optionDonor: 2, optionRefusal: 2, integerSmall: 2, integerShare: 2, integerAmount: 3, integerConstant: 1,
	integerRelated: 1.5, integerSibling: 1, integerDuration: 0.6, integerDeadline: 0.6}

func (d *draftBuilder) decideInteger(t *candid.Type, at argPosition) []byte {
	// An enum takes only the shared options. A query looks nothing up, so lookups do not nest.
	k, priors := at.kind, d.w.profile.integerPriors
	if len(d.HintOf(t).Declared.Integers) > 1 {
		priors = typedPriors[:]
	} else if d.target.Query {
		priors = priors[:integerLookup]
	}

	return d.decide(at, d.favoring(optionDonor, priors), func(s *decisionPoint, option int) []byte {
		var n *big.Int
		switch {
		case option == optionGeneral:
			if hinted := d.Hinted(t); hinted != nil {
				return hinted
			}
			n = d.valueGenerator.Integer(k)
		case option == optionSuccessful:
			if encoded := s.pickSuccessful(d.valueGenerator); encoded != nil {
				n = d.sometimesRelated(candid.Integer(k, encoded))
			}
		case option < sharedOptions:
			if f := d.factFrom(option, value.Integer, at); f != nil {
				n = d.Near(f.Integer(), 5)
				if option == optionDonor && d.isSetup && !d.target.Query && d.WithProbability(40) {
					// Provide more than the blocked call needs.
					n.Mul(n, big.NewInt(generate.Pick(d, []int64{2, 10, 1000})))
				}
			}
		case option >= integerLookup:
			if n = d.lookUp(d.w.drafts.queries[option-integerLookup], at); n == nil {
				s.options[option].add(false)
			}
		default:
			n = d.integerFrom(option, at)
		}
		if n == nil {
			return nil
		}
		return candid.AppendInteger(nil, k, n)
	})
}

func (d *draftBuilder) sometimesRelated(n *big.Int) *big.Int {
	if d.WithProbability(d.w.profile.inexactPercent) {
		return d.related(n)
	}
	return n
}

// integerFrom returns the value of an option from integerSmall to integerDeadline, or nil if it has none.
func (d *draftBuilder) integerFrom(option int, at argPosition) *big.Int {
	times := func(n int64, factors ...int64) *big.Int {
		return new(big.Int).Mul(big.NewInt(n), big.NewInt(generate.Pick(d, factors)))
	}
	switch option {
	case integerSmall:
		return big.NewInt(int64(d.LogUniform(1, 5) - 1))
	case integerShare:
		return times(generate.Pick(d, everydayNumbers), 1, 1, 1, 100)
	case integerAmount:
		return times(d.w.profile.amountUnit, 1, 1, 2, 3, 5, 10, 10, 20, 50, 100, 100, 1000)
	case integerConstant:
		if len(d.amounts) > 0 {
			return d.Near(times(generate.Pick(d, d.amounts), 1, 1, 1, 2, 10, 100), 15)
		}
	case integerRelated:
		if f := d.factFrom(optionRecent, value.Integer, at); f != nil {
			return d.related(f.Integer())
		}
	case integerSibling:
		return d.sibling()
	case integerDuration:
		unit := generate.Pick(d, []time.Duration{1, 1, time.Second, time.Second, time.Hour})
		return big.NewInt(int64(d.period() / unit))
	case integerDeadline:
		deadline := time.Duration(d.r.Explorer.Time()) + d.period()*generate.Pick(d, []time.Duration{0, 1, 1, 1, 1})
		return big.NewInt(int64(deadline / generate.Pick(d, []time.Duration{1, 1, 1, time.Second})))
	}
	return nil
}

// sibling returns a value derived from an integer that this call already has, or nil. A lookup query gets an unchanged
// integer of its parent's call.
func (d *draftBuilder) sibling() (n *big.Int) {
	of, count := d, 0
	if d.parent != nil {
		of = d.parent
	}
	for i, c := range of.decisions {
		if c.isInteger() {
			if count++; d.IntN(count) == 0 {
				n = of.callDraft.integer(i)
			}
		}
	}
	if n != nil && d.parent == nil && d.WithProbability(60) {
		return d.related(n)
	}
	return n
}

// lookUp runs the query q as the call's caller, and returns an integer of the reply, such as a balance or a price. It
// returns nil if the reply has no integer except 0.
func (d *draftBuilder) lookUp(q *runner.Method, at argPosition) *big.Int {
	if d.err != nil {
		return nil
	}

	// The two builders share a value generator, whose Room and Canister must be restored.
	room, query := d.Room, &draftBuilder{valueGenerator: d.valueGenerator, w: d.w, parent: d}
	query.generate(q)
	d.Room, d.valueGenerator.Canister = room, d.target.Canister
	var reply []value.Fact
	reply, d.err = d.w.askQuery(&query.callDraft)

	nonzero := func(f *value.Fact) bool { return f.Class == value.Integer && f.Integer().Sign() != 0 }
	f := d.pickFact(reply, func(f *value.Fact) bool { return f.Label == at.label && nonzero(f) })
	if f == nil || d.WithProbability(50) {
		f = d.pickFact(reply, nonzero)
	}
	if f == nil {
		return nil
	}
	return d.sometimesRelated(f.Integer())
}

// maxLookups limits draftGenerator.queries.
const maxLookups = 24

// hasInteger reports whether t has an integer anywhere, other than the bytes of a blob.
func hasInteger(t *candid.Type, depth int) bool {
	if t = t.Resolved(); depth > generate.MaxDepth || value.ClassOf(t) == value.Blob {
		return false
	}
	return t.Kind.IsInteger() || t.Elem != nil && hasInteger(t.Elem, depth+1) ||
		slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return hasInteger(f.Type, depth+1) })
}
