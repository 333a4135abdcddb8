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
		return value.EncodePrincipal(generate.Pick(d, d.Callers))
	case callerPrevious:
		return d.w.history.caller()
	case callerOfModel:
		return d.model.caller()
	case callerOwner:
		return value.EncodePrincipal(d.r.Owner())
	case callerWorked:
		return s.earlier(d.valuer)
	case callerNamed:
		return encodedOf(d.recall(func(f *value.Fact) bool {
			return f.Class == value.Principal && d.w.generator.isUser(f.Encoded)
		}))
	}
	return value.EncodePrincipal(generate.Pick(d, d.w.generator.allCallers))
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
func (d *drafter) factFrom(option int, c value.Class, at spot) *value.Fact {
	ofClass := func(f *value.Fact) bool { return f.Class == c }
	labelled := func(f *value.Fact) bool { return f.Class == c && f.Label == at.label }
	var facts []value.Fact
	switch {
	case option == optionRecent:
		return d.recall(ofClass)
	case option == optionLabel:
		return d.recall(labelled)
	case option == optionRefusal:
		facts = d.w.Stats.Messages.Facts(d.w.drafts.refusal)
	case d.model != nil:
		facts = d.model.facts
	}
	if f := d.among(facts, labelled); f != nil && d.WithProbability(70) {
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
			return value.EncodePrincipal(d.Principal())
		case optionWorked:
			return s.earlier(d.valuer)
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

var bytesPriors = [...]float64{optionGeneral: 2, optionWorked: 1, optionRecent: 1, optionLabel: 2, optionModel: 2,
	optionRefusal: 0.1, bytesName: 3, bytesLength: 1.5, bytesWord: 0.5}

// typedPriors are for the Go types whose values only package generate can make: times, enums, arrays, and texts that are
// parsed.
var typedPriors = [sharedOptions]float64{optionGeneral: 4, optionWorked: 1, optionRecent: 1, optionLabel: 2,
	optionModel: 2, optionRefusal: 0.1}

func (d *drafter) decideTime(t *candid.Type, at spot) []byte {
	return d.decide(at, typedPriors[:], func(s *slot, option int) []byte {
		switch option {
		case optionGeneral:
			return d.AppendValue(nil, t, at.depth)
		case optionWorked:
			return s.earlier(d.valuer)
		}
		return encodedOf(d.factFrom(option, at.class, at))
	})
}

func (d *drafter) decideBytes(t *candid.Type, at spot) []byte {
	c, priors := value.ClassOf(t), bytesPriors[:]
	if hint := d.HintOf(t); t.GoExamples() != nil || hint.Length > 0 || len(hint.Declared.Strings) > 1 {
		priors = typedPriors[:]
	}
	return d.decide(at, d.favoring(optionModel, priors), func(s *slot, option int) []byte {
		switch option {
		case optionGeneral:
			return d.AppendValue(nil, t, at.depth)
		case optionWorked:
			return s.earlier(d.valuer)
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
	integerSmall    = sharedOptions + iota
	integerShare    // a count, a number of days, a percentage, or basis points
	integerAmount   // a small multiple of the walk's unit
	integerConstant // a round constant of the module
	integerRelated  // see valuer.related
	integerSibling  // derived from another integer of this call
	integerDuration
	integerDeadline
	// Option integerLookup+i is a value in the reply of query i of drafts.queries.
	integerLookup
)

var everydayNumbers = []int64{1, 2, 3, 5, 6, 7, 10, 12, 14, 20, 24, 25, 30, 30, 50, 60, 75, 90, 100, 180, 365}

var integerPriors = [integerLookup]float64{optionGeneral: 1, optionWorked: 1, optionRecent: 1.5, optionLabel: 1.5,
	optionModel: 2, optionRefusal: 2, integerSmall: 2, integerShare: 2, integerAmount: 3, integerConstant: 1,
	integerRelated: 1.5, integerSibling: 1, integerDuration: 0.6, integerDeadline: 0.6}

func (d *drafter) decideInteger(t *candid.Type, at spot) []byte {
	k, priors := at.kind, d.w.style.integerPriors
	if len(d.HintOf(t).Declared.Integers) > 1 {
		priors = typedPriors[:]
	} else if d.target.Query {
		priors = priors[:integerLookup]
	}
	return d.decide(at, d.favoring(optionModel, priors), func(s *slot, option int) []byte {
		var n *big.Int
		switch {
		case option == optionGeneral:
			if hinted := d.Hinted(t); hinted != nil {
				return hinted
			}
			n = d.valuer.Integer(k)
		case option == optionWorked:
			if encoded := s.earlier(d.valuer); encoded != nil {
				n = d.sometimesRelated(candid.Integer(k, encoded))
			}
		case option < sharedOptions:
			if f := d.factFrom(option, value.Integer, at); f != nil {
				n = d.Near(f.Integer(), 5)
				if option == optionModel && d.directed && !d.target.Query && d.WithProbability(40) {
					n.Mul(n, big.NewInt(generate.Pick(d, []int64{2, 10, 1000}))) // enough for more than the goal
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

func (d *drafter) sometimesRelated(n *big.Int) *big.Int {
	if d.WithProbability(d.w.style.inexact) {
		return d.related(n)
	}
	return n
}

func (d *drafter) integerFrom(option int, at spot) *big.Int {
	times := func(n int64, factors ...int64) *big.Int {
		return new(big.Int).Mul(big.NewInt(n), big.NewInt(generate.Pick(d, factors)))
	}
	switch option {
	case integerSmall:
		return big.NewInt(int64(d.LogUniform(1, 5) - 1))
	case integerShare:
		return times(generate.Pick(d, everydayNumbers), 1, 1, 1, 100)
	case integerAmount:
		return times(d.w.style.unit, 1, 1, 2, 3, 5, 10, 10, 20, 50, 100, 100, 1000)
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
	if n != nil && d.parent == nil && d.WithProbability(60) {
		return d.related(n)
	}
	return n
}

// lookUp asks the query q as the draft's caller, and returns an integer of the reply, such as a balance or a price. It
// returns nil if the reply has none but 0.
func (d *drafter) lookUp(q *runner.Method, at spot) *big.Int {
	if d.err != nil {
		return nil
	}
	room, query := d.Room, &drafter{valuer: d.valuer, w: d.w, parent: d}
	query.generate(q)
	d.Room, d.valuer.Canister = room, d.target.Canister
	var reply []value.Fact
	reply, d.err = d.w.askQuery(&query.draft)
	nonzero := func(f *value.Fact) bool { return f.Class == value.Integer && f.Integer().Sign() != 0 }
	f := d.among(reply, func(f *value.Fact) bool { return f.Label == at.label && nonzero(f) })
	if f == nil || d.WithProbability(50) {
		f = d.among(reply, nonzero)
	}
	if f == nil {
		return nil
	}
	return d.sometimesRelated(f.Integer())
}

// maxLookups limits drafts.queries.
const maxLookups = 24

func hasInteger(t *candid.Type, depth int) bool {
	if t = t.Resolved(); depth > generate.MaxDepth || value.ClassOf(t) == value.Blob {
		return false
	}
	return t.Kind.IsInteger() || t.Elem != nil && hasInteger(t.Elem, depth+1) ||
		slices.ContainsFunc(t.Fields, func(f candid.Field) bool { return hasInteger(f.Type, depth+1) })
}
