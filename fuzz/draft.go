package fuzz

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// callDraft is a call that a walk (see walk.go) has generated, with the decisions that made it: one for the caller, one
// for any cycles, and one for each value in the argument. A mutation of the call keeps most decisions, and makes the
// others anew.
type callDraft struct {
	sequence.Step
	target    *runner.Method
	decisions []decision
}

// with returns a copy of the call in which decision i has another value. The first decision is the caller.
func (d *callDraft) with(i int, encoded []byte) *callDraft {
	changed, at := &callDraft{Step: d.Step, target: d.target, decisions: slices.Clone(d.decisions)}, d.decisions[i].at
	switch changed.decisions[i].encoded = encoded; {
	case i == 0:
		changed.Caller = value.Contents(value.Principal, encoded)
	case at.end == 0: // the cycles, which are not in the argument
		changed.Cycles = binary.LittleEndian.Uint64(encoded)
	default:
		// The new value may have another length, which moves the later values.
		changed.Arg = slices.Concat(d.Arg[:at.start], encoded, d.Arg[at.end:])
		for j := i; j < len(d.decisions); j++ {
			if other, growth := &changed.decisions[j].at, len(changed.Arg)-len(d.Arg); other.end > 0 {
				if other.end += growth; j > i {
					other.start += growth
				}
			}
		}
	}
	return changed
}

// integer returns the value of decision i, which is an integer.
func (d *callDraft) integer(i int) *big.Int {
	return candid.Integer(d.decisions[i].at.kind, d.decisions[i].encoded)
}

func (d *callDraft) withInteger(i int, n *big.Int) *callDraft {
	return d.with(i, candid.AppendInteger(nil, d.decisions[i].at.kind, n))
}

// hasAmount reports whether the call has an integer at a decision point for amounts.
func (d *callDraft) hasAmount() bool { return slices.ContainsFunc(d.decisions, decision.isAmount) }

func (c decision) isInteger() bool { return c.class == value.Integer }
func (c decision) isAmount() bool  { return c.isInteger() && c.point.takesAmounts }

// decision is the option that was chosen at a decision point, and the value that the option gave.
type decision struct {
	point  *decisionPoint
	option int
	// encoded is the value in Candid. It is nil if the option alone decides, as for the case of a variant.
	encoded []byte
	// kept is set if the decision was copied from the call that this call mutates.
	kept bool
	// class is the class of the value. It is zero for a record, and for an option without a value.
	class value.Class
	// at is the value's byte range in the argument. It is empty if class is zero, and for the caller and the cycles.
	at argField
	// variant is the variant type whose case the option selects, or nil.
	variant *candid.Type
}

// record counts the call's result at the decision points that were decided anew.
func (d *callDraft) record(v *valueGenerator, success bool) {
	for _, c := range d.decisions {
		if !c.kept {
			c.point.record(v, c.option, c.encoded, success)
		}
	}
}

// tinyAmount is the greatest amount that does little to a state, if the same field has also accepted a hundred times as
// much.
const tinyAmount = 100

// hasTinyAmount reports whether the call has a tiny number at a decision point for amounts. Such calls succeed easily,
// and lead nowhere.
func (d *callDraft) hasTinyAmount() bool {
	for i, c := range d.decisions {
		if c.isAmount() && d.integer(i).CmpAbs(big.NewInt(tinyAmount)) <= 0 {
			return true
		}
	}
	return false
}

// draftGenerator generates the calls of walks, and holds what they have learned about each decision point.
type draftGenerator struct {
	w *walker
	// points has the decision points by argPosition.path.
	points map[uint64]*decisionPoint
	// queries are the queries whose replies have integers that a call may use, such as a balance.
	queries []*runner.Method
	// refusal holds the reply of the previous try, if that failed.
	refusal []byte
}

func newDraftGenerator(w *walker) *draftGenerator {
	all := &draftGenerator{w: w, points: map[uint64]*decisionPoint{}}
	numeric := func(t *candid.Type) bool { return hasInteger(t, 0) }
	for _, a := range w.Apps {
		for _, m := range a.Last.Methods {
			usable := m.Query && m.Described && slices.ContainsFunc(a.Interface.Methods[m.Export].Results, numeric)
			usable = usable && !m.Invalid
			if usable && len(all.queries) < maxLookups {
				all.queries = append(all.queries, m)
			}
		}
	}
	return all
}

// draftBuilder builds one callDraft.
type draftBuilder struct {
	*valueGenerator
	w *walker
	callDraft
	// keep holds the decisions to copy from an earlier call.
	keep []decision
	// adapts is set if keep comes from a call in another state. Links (see link.go) then override keep.
	adapts bool
	// linkSources are the moves from which links have taken values for this call.
	linkSources []*history
	// taken holds most of those values. Two fields with the same link mostly need different objects, as in a merge.
	taken []*value.Fact
	// donor is an earlier call from which several fields may be copied, so that they stay related. It may be nil.
	donor *history
	// isSetup is set if the call is to establish a precondition of donor, and so takes more values from donor.
	isSetup bool
	// parent is set if the call is a query that looks up a value for the parent's call.
	parent *draftBuilder
	// err is the error of a query that has looked up a value for this call.
	err error
}

// maxDecisionPoints limits the decision points of a worker, since a recursive type has infinitely many.
const maxDecisionPoints = 1 << 14

// These numbers are hashed into the paths of a method's outermost decision points. Parameter i has pathArgument+i.
const (
	pathCaller = iota
	pathCycles
	pathArgument
)

// newDraft generates a call of m. If base is not nil, the call is a mutation of base, with one or a few decisions made
// anew. If blocked is not nil, the call prefers the caller and the values of that failed call.
func (all *draftGenerator) newDraft(m *runner.Method, base *callDraft, blocked *history) (*callDraft, error) {
	d := &draftBuilder{valueGenerator: all.w.generator.valueGenerator, w: all.w, donor: blocked,
		isSetup: blocked != nil}
	if base != nil && len(base.decisions) > 0 {
		changed := d.IntN(len(base.decisions))
		for i, c := range base.decisions {
			if i != changed && !d.WithProbability(20) {
				d.keep = append(d.keep, c)
			}
		}
	}
	d.generate(m)
	return &d.callDraft, d.err
}

// adapted generates a call from an example, which succeeded in another state. blocked is as for newDraft.
func (all *draftGenerator) adapted(example *callDraft, blocked *history) (*callDraft, error) {
	d := &draftBuilder{valueGenerator: all.w.generator.valueGenerator, w: all.w, donor: blocked,
		isSetup: blocked != nil, adapts: true}
	for _, c := range example.decisions {
		if !d.WithProbability(25) {
			d.keep = append(d.keep, c)
		}
	}
	d.generate(example.target)
	return &d.callDraft, d.err
}

// generate makes all decisions for a call of m.
func (d *draftBuilder) generate(m *runner.Method) {
	d.target, d.Step = m, sequence.Step{Action: sequence.Call, Canister: m.Canister, Method: m.Name}
	if d.donor == nil {
		d.donor = d.w.recentMove()
	}

	root := value.Mix(uint64(m.Center), uint64(candid.Hash(m.Name))) // the methods of created canisters share centers
	if d.parent != nil {
		d.Caller = d.parent.Caller
	} else {
		d.Caller = value.Contents(value.Principal,
			d.decide(argPosition{path: value.Mix(root, pathCaller), class: value.Principal},
				d.favoring(callerOfDonor, callerPriors[:]), d.callerFrom))
	}
	if d.valueGenerator.Canister = m.Canister; d.w.generator.attachesCycles(m) {
		d.attachCycles(value.Mix(root, pathCycles))
	}

	// An argument without known types, or a prescribed one, has no decisions.
	if !m.Described || len(m.Args) > 0 {
		d.Arg = d.Argument(&m.Signature)
		return
	}

	d.Arg, d.Room = slices.Clone(m.Header), generate.MaxValues
	for i, t := range m.Types {
		d.appendValue(t, argPosition{path: value.Mix(root, pathArgument+uint64(i))})
	}

	// An argument with very many values may exceed a decoder's limits.
	if d.Room < generate.MaxValues/2 && !value.Decodes(d.Arg) {
		d.Arg = d.Argument(&m.Signature)
		d.decisions = slices.DeleteFunc(d.decisions, func(c decision) bool { return c.at.end > 0 })
	}
}

// favoring returns priors. For a setup call, it returns a copy in which the given option is much more likely.
func (d *draftBuilder) favoring(option int, priors []float64) []float64 {
	if d.isSetup {
		priors = slices.Clone(priors)
		priors[option] *= 8
	}
	return priors
}

// attachCycles decides on an amount of cycles. Only canisters can attach cycles, so it may replace the caller.
func (d *draftBuilder) attachCycles(path uint64) {
	if !sequence.IsCanister(d.Caller) {
		d.Caller = generate.Pick(d, payers)
		d.decisions[0].encoded = value.EncodePrincipal(d.Caller)
	}
	encoded := d.decideInteger(&candid.Type{Kind: candid.Nat64},
		argPosition{path: path, class: value.Integer, kind: candid.Nat64})
	if d.Cycles = binary.LittleEndian.Uint64(encoded); d.Cycles == 0 || d.WithProbability(20) {
		d.Cycles = d.w.generator.cycles()
		d.decisions[len(d.decisions)-1].encoded = binary.LittleEndian.AppendUint64(nil, d.Cycles)
	}
}

// optionLinked is the option of a decision whose value did not come from the point's own options: a link or
// blockedCaller has supplied it.
const optionLinked = -1

// decide makes the decision at a position, and returns its value. priors has the prior weight of each option. from
// returns the value that an option gives, or nil if the option has none now; option 0 is the fallback. If from is nil,
// only the option is chosen.
func (d *draftBuilder) decide(at argPosition, priors []float64, from func(s *decisionPoint, option int) []byte) []byte {
	s := d.w.drafts.points[at.path]
	if s == nil {
		if s = new(decisionPoint); len(d.w.drafts.points) < maxDecisionPoints {
			d.w.drafts.points[at.path] = s
		}
	}

	// The blocked call's caller comes first, and then the decision to keep. A link supplies the value only if there is
	// no such decision, or if d.adapts is set.
	c := decision{point: s, option: optionLinked, class: at.class, at: argField{kind: at.kind}}
	kept := slices.IndexFunc(d.keep, func(c decision) bool { return c.point == s })
	if c.encoded = d.blockedCaller(at); c.encoded == nil && (kept < 0 || d.adapts) {
		isCaller := len(d.decisions) == 0 && d.parent == nil
		if f := d.linkedValue(s); f != nil && (!isCaller || d.w.generator.isUser(f.Encoded)) {
			c.encoded = encodedAs(f, &c)
		}
	}
	if c.encoded == nil && kept >= 0 {
		c.option, c.encoded, c.kept = d.keep[kept].option, d.keep[kept].encoded, true
	}
	if c.encoded != nil || c.kept {
		d.decisions = append(d.decisions, c)
		return c.encoded
	}

	// Otherwise the decision point chooses by what it has learned.
	c.option = s.choose(d.valueGenerator, priors)
	for tries := 0; from != nil; tries++ {
		if c.encoded = from(s, c.option); c.encoded != nil || c.option == 0 {
			break
		}
		if c.option = s.choose(d.valueGenerator, priors); tries == 3 {
			c.option = 0
		}
	}
	d.decisions = append(d.decisions, c)
	return c.encoded
}

// blockedCaller sometimes returns the caller of the blocked call, if this is a setup call and the position takes a
// principal. Otherwise it returns nil. A setup call is mostly made by that user, such as a deposit, or else for that
// user, such as a transfer.
func (d *draftBuilder) blockedCaller(at argPosition) []byte {
	if !d.isSetup || at.class != value.Principal {
		return nil
	}
	isCaller := len(d.decisions) == 0
	if (isCaller && d.WithProbability(40)) ||
		(!isCaller && !bytes.Equal(d.Caller, d.donor.call.Caller) && d.WithProbability(80)) {
		return d.donor.caller()
	}
	return nil
}

// option makes a decision that has no value, and returns the option.
func (d *draftBuilder) option(path uint64, priors ...float64) int {
	d.decide(argPosition{path: path}, priors, nil)
	return d.decisions[len(d.decisions)-1].option
}

// argPosition is a position in the arguments of a method, such as one field of a record.
type argPosition struct {
	// path is a hash of the method and of the fields and elements that lead to the position.
	path uint64
	// label is the ID of the nearest enclosing record field, as in value.Fact.
	label uint32
	depth int
	// class and kind are those of the value, if it has a class.
	class value.Class
	kind  candid.Kind
}

func (p argPosition) child(n int) argPosition {
	return argPosition{path: value.Mix(p.path, uint64(n)), label: p.label, depth: p.depth + 1}
}

// appendValue appends a value of type t to the argument.
func (d *draftBuilder) appendValue(t *candid.Type, at argPosition) {
	t = t.Resolved()
	d.Room--
	switch c := value.ClassOf(t); {
	case at.depth >= generate.MaxDepth || d.Room <= 0:
		d.Arg = d.AppendValue(d.Arg, t, at.depth)
	case c != value.None:
		start := len(d.Arg)
		switch at.class, at.kind = c, t.Kind; c {
		case value.Integer:
			d.Arg = append(d.Arg, d.decideInteger(t, at)...)
		case value.Principal:
			if d.parent != nil && d.WithProbability(75) { // a lookup is mostly about the caller
				d.Arg = value.AppendContents(d.Arg, c, d.Caller)
				return
			}
			d.Arg = append(d.Arg, d.decidePrincipal(at)...)
		case value.Time, value.Duration:
			d.Arg = append(d.Arg, d.decideTime(t, at)...)
		default:
			d.Arg = append(d.Arg, d.decideBytes(t, at)...)
		}
		d.decisions[len(d.decisions)-1].at = argField{kind: t.Kind, start: start, end: len(d.Arg)}
	default:
		d.appendComposite(t, at)
	}
}

// appendComposite appends a record, an option, a vector, a variant or a Boolean. The presence of an option, the length
// of a vector, the case of a variant and a Boolean are decisions without a value.
func (d *draftBuilder) appendComposite(t *candid.Type, at argPosition) {
	switch {
	case t.Kind == candid.Record:
		d.appendRecord(t, at)
	case t.Kind == candid.Opt && d.Fits(t.Elem):
		priors := []float64{2, 1}
		if d.IsGoPackage() {
			priors = []float64{1, 4}
		}
		present := d.option(at.path, priors...)
		if d.Arg = append(d.Arg, byte(present)); present == 1 {
			d.appendValue(t.Elem, at.child(0))
		}
	case t.Kind == candid.Vec && d.Fits(t.Elem) && d.HintOf(t).Length == 0:
		n := d.option(at.path, 1, 3, 3, 2, 1)
		d.Arg = append(d.Arg, byte(n))
		for i := range n {
			d.appendValue(t.Elem, at.child(i))
		}
	case t.Kind == candid.Variant && d.Fits(t):
		priors := make([]float64, len(t.Fields))
		for i, f := range t.Fields {
			if d.Fits(f.Type) {
				priors[i] = 1
			}
		}
		if i := d.earlierCase(t); i >= 0 {
			priors[i] *= float64(len(priors))
		}
		i := d.option(at.path, priors...)
		d.decisions[len(d.decisions)-1].variant = t
		d.Arg = binary.AppendUvarint(d.Arg, uint64(i))
		d.appendValue(t.Fields[i].Type, at.child(i))
	case t.Kind == candid.Bool:
		d.Arg = append(d.Arg, byte(d.option(at.path, 1, 1)))
	default:
		d.Arg = d.AppendValue(d.Arg, t, at.depth)
	}
}

// earlierCase returns a case of the variant t that a recent call of another method had, or -1. Cases often identify
// things, such as a currency or a weekday.
func (d *draftBuilder) earlierCase(t *candid.Type) int {
	chosen, count := -1, 0
	for h, n := d.w.history, 0; h != nil && n < linkWindow; h, n = h.older, n+1 {
		for _, c := range h.call.decisions {
			if c.variant == t && h.call.target != d.target {
				if count++; d.IntN(count) == 0 {
					chosen = c.option
				}
			}
		}
	}
	return chosen
}

// appendRecord appends a whole record of an earlier argument or reply, or else decides each field.
func (d *draftBuilder) appendRecord(t *candid.Type, at argPosition) {
	whole := d.decide(at, []float64{8, 1}, func(_ *decisionPoint, option int) []byte {
		if option == 0 {
			return nil
		}
		shape := value.ShapeOf(t, 0)
		return encodedOf(d.recentFact(func(f *value.Fact) bool { return shape != 0 && f.Shape == shape }))
	})
	d.Arg = append(d.Arg, whole...)
	for i := 0; i < len(t.Fields) && whole == nil; i++ {
		field := at.child(i)
		field.label = t.Fields[i].ID
		d.appendValue(t.Fields[i].Type, field)
	}
}

func encodedOf(f *value.Fact) []byte {
	if f == nil {
		return nil
	}
	return f.Encoded
}

// encodedAs returns the value of f in the encoding of the decision c, or nil if the type of c cannot hold it.
func encodedAs(f *value.Fact, c *decision) []byte {
	if c.class != value.Integer {
		return f.Encoded
	}
	if n := f.Integer(); n.Sign() >= 0 || c.at.kind != candid.Nat {
		return candid.AppendInteger(nil, c.at.kind, n)
	}
	return nil
}
