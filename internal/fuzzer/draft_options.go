package fuzzer

import (
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// The options of a slot for the caller.
const (
	callerActor    = iota // one of the walk's few users
	callerPrevious        // the caller of the previous call
	callerOfModel
	callerOwner
	callerWorked
	callerNamed // a principal in an earlier argument or reply
	callerAny
)

var callerPriors = [...]float64{callerActor: 6, callerPrevious: 2, callerOfModel: 2, callerOwner: 1, callerWorked: 0.5,
	callerNamed: 1, callerAny: 0.5}

func (d *drafter) callerFrom(s *slot, option int) []byte {
	switch option {
	case callerActor:
		return encodePrincipal(pick(d, d.callers))
	case callerPrevious:
		return d.w.history.caller()
	case callerOfModel:
		return d.model.caller()
	case callerOwner:
		return encodePrincipal(d.r.owner())
	case callerWorked:
		return s.earlier(d.valuer)
	case callerNamed:
		return encodedOf(d.recall(func(f *fact) bool { return f.class == classPrincipal && d.w.isUser(f.encoded) }))
	}
	return encodePrincipal(pick(d, d.w.generator.allCallers))
}

// The options that the slots for integers, principals, texts and blobs share. Those of each class follow.
const (
	optionGeneral = iota // as in all other strategies (see source)
	optionWorked         // the value of this slot in a successful call
	optionRecent         // a value in an earlier argument or reply
	optionLabel          // the same, in a field with this name
	optionModel          // a value in the argument or reply of drafter.model
	optionRefusal        // a value in the error that the previous try returned
	sharedOptions
)

// factFrom returns a value of class c for one of the options that reuse facts, or nil.
func (d *drafter) factFrom(option int, c class, at spot) *fact {
	ofClass := func(f *fact) bool { return f.class == c }
	labelled := func(f *fact) bool { return f.class == c && f.label == at.label }
	var facts []fact
	switch {
	case option == optionRecent:
		return d.recall(ofClass)
	case option == optionLabel:
		return d.recall(labelled)
	case option == optionRefusal:
		facts = d.w.stats.messages.facts(d.w.refusal)
	case d.model != nil:
		facts = d.model.facts
	}
	if f := d.among(facts, labelled); f != nil && d.withProbability(70) {
		return f
	}
	return d.among(facts, ofClass)
}

const (
	principalCaller = sharedOptions + iota
	principalActor
	principalCanister
)

var principalPriors = [...]float64{optionGeneral: 0.5, optionWorked: 0.3, optionRecent: 1, optionLabel: 0.5,
	optionModel: 1, optionRefusal: 0.2, principalCaller: 2, principalActor: 6, principalCanister: 0.5}

func (d *drafter) decidePrincipal(at spot) []byte {
	return d.decide(at, d.favoring(optionModel, principalPriors[:]), func(s *slot, option int) []byte {
		switch option {
		case optionGeneral:
			return encodePrincipal(d.principal())
		case optionWorked:
			return s.earlier(d.valuer)
		case principalCaller:
			return encodePrincipal(d.caller)
		case principalActor:
			return encodePrincipal(pick(d, d.callers))
		case principalCanister:
			return encodePrincipal(d.canisterPrincipal())
		}
		return encodedOf(d.factFrom(option, classPrincipal, at))
	})
}

const (
	bytesName   = sharedOptions + iota // one of a few words
	bytesLength                        // a length at or just over a common limit
	bytesWord                          // a word in the module
)

var bytesPriors = [...]float64{optionGeneral: 2, optionWorked: 1, optionRecent: 1, optionLabel: 2, optionModel: 2,
	optionRefusal: 0.1, bytesName: 3, bytesLength: 1.5, bytesWord: 0.5}

func (d *drafter) decideBytes(t *candid.Type, at spot) []byte {
	c := classOf(t)
	return d.decide(at, d.favoring(optionModel, bytesPriors[:]), func(s *slot, option int) []byte {
		switch option {
		case optionGeneral:
			return d.value(nil, t, at.depth)
		case optionWorked:
			return s.earlier(d.valuer)
		case bytesName:
			if c == classBlob && d.withProbability(70) { // subaccounts and hashes
				return appendContents(nil, c, append(make([]byte, 31), byte(d.IntN(3))))
			}
			return appendContents(nil, c, strconv.AppendInt([]byte("sample"), int64(d.IntN(4)), 10))
		case bytesLength:
			n := pick(d, []int{3, 8, 16, 20, 32, 32, 64, 100, 128, 256, 1024}) + d.IntN(2)
			return appendContents(nil, c, slices.Repeat([]byte{'a' + byte(d.IntN(3))}, n))
		case bytesWord:
			if words := d.words[d.target.canister]; len(words) > 0 {
				return appendContents(nil, c, pick(d, words))
			}
			return nil
		}
		return encodedOf(d.factFrom(option, c, at))
	})
}

const (
	integerSmall    = sharedOptions + iota
	integerShare    // a count, a number of days, a percentage, or basis points
	integerAmount   // a small multiple of the walk's unit
	integerConstant // a round constant of the module
	integerRelated  // see valuer.related
	integerSibling  // derived from another integer of this call
	integerDuration
	integerDeadline
	// Option integerLookup+i is a value in the reply of query i of walker.queries.
	integerLookup
)

var everydayNumbers = []int64{1, 2, 3, 5, 6, 7, 10, 12, 14, 20, 24, 25, 30, 30, 50, 60, 75, 90, 100, 180, 365}

var integerPriors = [integerLookup]float64{optionGeneral: 1, optionWorked: 1, optionRecent: 1.5, optionLabel: 1.5,
	optionModel: 2, optionRefusal: 2, integerSmall: 2, integerShare: 2, integerAmount: 3, integerConstant: 1,
	integerRelated: 1.5, integerSibling: 1, integerDuration: 0.6, integerDeadline: 0.6}

func (d *drafter) decideInteger(at spot) []byte {
	k, priors := at.kind, d.w.integerPriors
	if d.target.query {
		priors = priors[:integerLookup]
	}
	return d.decide(at, d.favoring(optionModel, priors), func(s *slot, option int) []byte {
		var n *big.Int
		switch {
		case option == optionGeneral:
			n = d.valuer.integer(k)
		case option == optionWorked:
			if encoded := s.earlier(d.valuer); encoded != nil {
				n = d.sometimesRelated(candid.Integer(k, encoded))
			}
		case option < sharedOptions:
			if f := d.factFrom(option, classInteger, at); f != nil {
				n = d.near(f.integer(), 5)
				if option == optionModel && d.directed && !d.target.query && d.withProbability(40) {
					n.Mul(n, big.NewInt(pick(d, []int64{2, 10, 1000}))) // enough for more than the goal
				}
			}
		case option >= integerLookup:
			if n = d.lookUp(d.w.queries[option-integerLookup], at); n == nil {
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

func (d *drafter) sometimesRelated(n *big.Int) *big.Int {
	if d.withProbability(d.w.inexact) {
		return d.related(n)
	}
	return n
}

func (d *drafter) integerFrom(option int, at spot) *big.Int {
	times := func(n int64, factors ...int64) *big.Int {
		return new(big.Int).Mul(big.NewInt(n), big.NewInt(pick(d, factors)))
	}
	switch option {
	case integerSmall:
		return big.NewInt(int64(d.logUniform(1, 5) - 1))
	case integerShare:
		return times(pick(d, everydayNumbers), 1, 1, 1, 100)
	case integerAmount:
		return times(d.w.unit, 1, 1, 2, 3, 5, 10, 10, 20, 50, 100, 100, 1000)
	case integerConstant:
		if len(d.amounts) > 0 {
			return d.near(times(pick(d, d.amounts), 1, 1, 1, 2, 10, 100), 15)
		}
	case integerRelated:
		if f := d.factFrom(optionRecent, classInteger, at); f != nil {
			return d.related(f.integer())
		}
	case integerSibling:
		return d.sibling()
	case integerDuration:
		unit := pick(d, []time.Duration{1, 1, time.Second, time.Second, time.Hour})
		return big.NewInt(int64(d.period() / unit))
	case integerDeadline:
		deadline := time.Duration(d.r.explorer.Time()) + d.period()*pick(d, []time.Duration{0, 1, 1, 1, 1})
		return big.NewInt(int64(deadline / pick(d, []time.Duration{1, 1, 1, time.Second})))
	}
	return nil
}

// sibling returns a value derived from an integer that this call already has, or nil. A lookup gets an integer of the
// call that it serves.
func (d *drafter) sibling() (n *big.Int) {
	of, count := d, 0
	if d.parent != nil {
		of = d.parent
	}
	for i, c := range of.decisions {
		if c.isInteger() {
			if count++; d.IntN(count) == 0 {
				n = of.draft.integer(i)
			}
		}
	}
	if n != nil && d.parent == nil && d.withProbability(60) {
		return d.related(n)
	}
	return n
}

// lookUp asks the query q as the draft's caller, and returns an integer of the reply, such as a balance or a price. It
// returns nil if the reply has none but 0.
func (d *drafter) lookUp(q *method, at spot) *big.Int {
	if d.err != nil {
		return nil
	}
	room, query := d.room, &drafter{valuer: d.valuer, w: d.w, parent: d}
	query.generate(q)
	d.room, d.valuer.canister = room, d.target.canister
	var reply []fact
	reply, d.err = d.w.askQuery(&query.draft)
	nonzero := func(f *fact) bool { return f.class == classInteger && f.integer().Sign() != 0 }
	f := d.among(reply, func(f *fact) bool { return f.label == at.label && nonzero(f) })
	if f == nil || d.withProbability(50) {
		f = d.among(reply, nonzero)
	}
	if f == nil {
		return nil
	}
	return d.sometimesRelated(f.integer())
}
