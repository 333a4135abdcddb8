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

// draft is a generated call, with the decisions that made it. A variation of it keeps most of them.
type draft struct {
	sequence.Step
	target    *runner.Method
	decisions []decision
}

// with returns a copy of the call in which decision i has another value. The first decision is the caller.
func (d *draft) with(i int, encoded []byte) *draft {
	changed, at := &draft{Step: d.Step, target: d.target, decisions: slices.Clone(d.decisions)}, d.decisions[i].at
	switch changed.decisions[i].encoded = encoded; {
	case i == 0:
		changed.Caller = value.Contents(value.Principal, encoded)
	case at.end == 0:
		changed.Cycles = binary.LittleEndian.Uint64(encoded)
	default:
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

func (d *draft) integer(i int) *big.Int {
	return candid.Integer(d.decisions[i].at.kind, d.decisions[i].encoded)
}

func (d *draft) withInteger(i int, n *big.Int) *draft {
	return d.with(i, candid.AppendInteger(nil, d.decisions[i].at.kind, n))
}

// hasAmount reports whether the call has an integer in a slot for amounts.
func (d *draft) hasAmount() bool { return slices.ContainsFunc(d.decisions, decision.isAmount) }

func (c decision) isInteger() bool { return c.class == value.Integer }
func (c decision) isAmount() bool  { return c.isInteger() && c.slot.large }

// decision is the option chosen for a slot, and the value that it gave. encoded is nil if the option alone decides, as
// for the case of a variant.
type decision struct {
	slot    *slot
	option  int
	encoded []byte
	// kept is set if the decision was copied from the draft that this one varies.
	kept bool
	// class is that of the value, and at is its place in the argument. Both are zero for a record or an option alone.
	// The caller and the cycles have no place.
	class value.Class
	at    field
	// variant is the type whose case the option is, or nil.
	variant *candid.Type
}

// record counts the call's result in the slots that were decided anew.
func (d *draft) record(v *valuer, success bool) {
	for _, c := range d.decisions {
		if !c.kept {
			c.slot.record(v, c.option, c.encoded, success)
		}
	}
}

// trifle is the greatest amount that does little to a state, if a slot has also taken a hundred times as much.
const trifle = 100

// isTrifling reports whether the call has a tiny number in a slot for amounts. Such calls succeed easily, and lead
// nowhere.
func (d *draft) isTrifling() bool {
	for i, c := range d.decisions {
		if c.isAmount() && d.integer(i).CmpAbs(big.NewInt(trifle)) <= 0 {
			return true
		}
	}
	return false
}

// drafts generates the calls of walks, and holds what they have learned about each slot.
type drafts struct {
	w     *walker
	slots map[uint64]*slot
	// queries are the queries in which integers are looked up.
	queries []*runner.Method
	// refusal holds the reply of the previous try, if that failed.
	refusal []byte
}

func newDrafts(w *walker) *drafts {
	all := &drafts{w: w, slots: map[uint64]*slot{}}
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

// drafter generates one draft.
type drafter struct {
	*valuer
	w *walker
	draft
	// keep holds the decisions to copy from an earlier draft.
	keep []decision
	// adapts is set if keep is from another state, so that links override it.
	adapts bool
	// anchors are the moves from which links have taken values.
	anchors []*history
	// taken holds most of those values. Two slots with the same link mostly need different objects, as in a merge.
	taken []*value.Fact
	// model is an earlier successful call. Several fields may be copied from it, so that they stay related.
	model *history
	// directed is set if the call serves the model, and so takes more from it.
	directed bool
	// parent is set if the draft is a query that looks up a value for another draft.
	parent *drafter
	err    error // of such a query
}

// maxSlots limits the slots of a worker. Recursive types have no end of them.
const maxSlots = 1 << 14

// The paths of the slots that are not in the argument, and the first path in it.
const (
	pathCaller = iota
	pathCycles
	pathArgument
)

// newDraft generates a call of m. If base is not nil, the call is a variation of it, with one or a few decisions made
// anew. If goal is not nil, the call prefers its caller and values.
func (all *drafts) newDraft(m *runner.Method, base *draft, goal *history) (*draft, error) {
	d := &drafter{valuer: all.w.generator.valuer, w: all.w, model: goal, directed: goal != nil}
	if base != nil && len(base.decisions) > 0 {
		changed := d.IntN(len(base.decisions))
		for i, c := range base.decisions {
			if i != changed && !d.WithProbability(20) {
				d.keep = append(d.keep, c)
			}
		}
	}
	d.generate(m)
	return &d.draft, d.err
}

// adapted generates a call of m from an example, which succeeded in another state.
func (all *drafts) adapted(example *draft, goal *history) (*draft, error) {
	d := &drafter{valuer: all.w.generator.valuer, w: all.w, model: goal, directed: goal != nil, adapts: true}
	for _, c := range example.decisions {
		if !d.WithProbability(25) {
			d.keep = append(d.keep, c)
		}
	}
	d.generate(example.target)
	return &d.draft, d.err
}

func (d *drafter) generate(m *runner.Method) {
	d.target, d.Step = m, sequence.Step{Action: sequence.Call, Canister: m.Canister, Method: m.Name}
	if d.model == nil {
		d.model = d.w.recentMove()
	}
	root := value.Mix(uint64(m.Center), uint64(candid.Hash(m.Name))) // the methods of created canisters share centers
	if d.parent != nil {
		d.Caller = d.parent.Caller
	} else {
		d.Caller = value.Contents(value.Principal,
			d.decide(spot{path: value.Mix(root, pathCaller), class: value.Principal},
				d.favoring(callerOfModel, callerPriors[:]), d.callerFrom))
	}
	if d.valuer.Canister = m.Canister; d.w.generator.pays(m) {
		d.attachCycles(value.Mix(root, pathCycles))
	}
	if !m.Described || len(m.Args) > 0 {
		d.Arg = d.Argument(&m.Signature)
		return
	}
	d.Arg, d.Room = slices.Clone(m.Header), generate.MaxValues
	for i, t := range m.Types {
		d.appendValue(t, spot{path: value.Mix(root, pathArgument+uint64(i))})
	}
	if d.Room < generate.MaxValues/2 && !value.Decodes(d.Arg) {
		d.Arg = d.Argument(&m.Signature)
		d.decisions = slices.DeleteFunc(d.decisions, func(c decision) bool { return c.at.end > 0 })
	}
}

// favoring returns priors, in which the given option is much more likely if the draft is directed.
func (d *drafter) favoring(option int, priors []float64) []float64 {
	if d.directed {
		priors = slices.Clone(priors)
		priors[option] *= 8
	}
	return priors
}

func (d *drafter) attachCycles(path uint64) {
	if !sequence.IsCanister(d.Caller) {
		d.Caller = generate.Pick(d, payers)
		d.decisions[0].encoded = value.EncodePrincipal(d.Caller)
	}
	encoded := d.decideInteger(&candid.Type{Kind: candid.Nat64}, spot{path: path, class: value.Integer, kind: candid.Nat64})
	if d.Cycles = binary.LittleEndian.Uint64(encoded); d.Cycles == 0 || d.WithProbability(20) {
		d.Cycles = d.w.generator.cycles()
		d.decisions[len(d.decisions)-1].encoded = binary.LittleEndian.AppendUint64(nil, d.Cycles)
	}
}

// optionLinked is the option of a decision that a link has made.
const optionLinked = -1

// decide makes the decision of the slot at a spot, and returns its value. from returns the value that an option gives,
// or nil if it has none now; option 0 always has one. If from is nil, only the option is chosen.
func (d *drafter) decide(at spot, priors []float64, from func(s *slot, option int) []byte) []byte {
	s := d.w.drafts.slots[at.path]
	if s == nil {
		if s = new(slot); len(d.w.drafts.slots) < maxSlots {
			d.w.drafts.slots[at.path] = s
		}
	}
	c := decision{slot: s, option: optionLinked, class: at.class, at: field{kind: at.kind}}
	kept := slices.IndexFunc(d.keep, func(c decision) bool { return c.slot == s })
	if c.encoded = d.served(at); c.encoded == nil && (kept < 0 || d.adapts) {
		isCaller := len(d.decisions) == 0 && d.parent == nil
		if f := d.linked(s); f != nil && (!isCaller || d.w.generator.isUser(f.Encoded)) {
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
	c.option = s.choose(d.valuer, priors)
	for tries := 0; from != nil; tries++ {
		if c.encoded = from(s, c.option); c.encoded != nil || c.option == 0 {
			break
		}
		if c.option = s.choose(d.valuer, priors); tries == 3 {
			c.option = 0
		}
	}
	d.decisions = append(d.decisions, c)
	return c.encoded
}

// served returns the caller of the call that a directed draft serves, or nil. A remedy is mostly made by that user,
// such as a deposit, or else for that user, such as a transfer.
func (d *drafter) served(at spot) []byte {
	if !d.directed || at.class != value.Principal {
		return nil
	}
	isCaller := len(d.decisions) == 0
	if isCaller && d.WithProbability(40) || !isCaller && !bytes.Equal(d.Caller, d.model.call.Caller) &&
		d.WithProbability(80) {
		return d.model.caller()
	}
	return nil
}

// option makes a decision that has no value, and returns the option.
func (d *drafter) option(path uint64, priors ...float64) int {
	d.decide(spot{path: path}, priors, nil)
	return d.decisions[len(d.decisions)-1].option
}

// spot is a position in an argument.
type spot struct {
	path  uint64
	label uint32 // as in value.Fact
	depth int
	// class and kind are those of the value, if it has a class.
	class value.Class
	kind  candid.Kind
}

func (p spot) child(n int) spot {
	return spot{path: value.Mix(p.path, uint64(n)), label: p.label, depth: p.depth + 1}
}

// appendValue appends a value of type t to the argument.
func (d *drafter) appendValue(t *candid.Type, at spot) {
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
		d.decisions[len(d.decisions)-1].at = field{kind: t.Kind, start: start, end: len(d.Arg)}
	default:
		d.appendComposite(t, at)
	}
}

func (d *drafter) appendComposite(t *candid.Type, at spot) {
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
func (d *drafter) earlierCase(t *candid.Type) int {
	chosen, count := -1, 0
	for h, n := d.w.history, 0; h != nil && n < linkReach; h, n = h.older, n+1 {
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
func (d *drafter) appendRecord(t *candid.Type, at spot) {
	whole := d.decide(at, []float64{8, 1}, func(_ *slot, option int) []byte {
		if option == 0 {
			return nil
		}
		shape := value.ShapeOf(t, 0)
		return encodedOf(d.recall(func(f *value.Fact) bool { return shape != 0 && f.Shape == shape }))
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

// encodedAs returns the value of f in the encoding of the decision c, or nil if c cannot have it.
func encodedAs(f *value.Fact, c *decision) []byte {
	if c.class != value.Integer {
		return f.Encoded
	}
	if n := f.Integer(); n.Sign() >= 0 || c.at.kind != candid.Nat {
		return candid.AppendInteger(nil, c.at.kind, n)
	}
	return nil
}
