package fuzz

import (
	"math/big"
	"math/bits"
	"slices"
	"unicode/utf8"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// This file solves comparisons, as REDQUEEN does: it finds arguments that make the two sides of a comparison equal. The
// solver runs a call twice, with one integer changed a little, and looks for comparisons in which one operand has
// changed. If that operand is a linear function of the integer, or its xor with a constant, the solver can compute the
// integer that makes the operands equal. That covers the tagged and shifted integers of language runtimes.
const (
	// solveLength is the most steps that the solver replays, counted from the call whose argument it changes.
	solveLength = 24
	// solveFields is the most integers that the solver changes in one attempt.
	solveFields = 3
	// solveCandidates is about how many values the solver tries for each integer.
	solveCandidates = 8
)

// solver is the strategy that picks a call from an earlier sequence, records the comparisons that it executes, and
// tries arguments that make their operands equal.
type solver struct {
	needsCorpus
	// unsolved are the corpus entries that reached new edges and that the solver has not tried yet.
	unsolved []*corpusEntry
	// attempts counts how often the solver has tried to reach each goal.
	attempts map[comparisonGoal]int
	// baseline holds the comparisons that the sequence executed with its original argument.
	baseline []program.Comparison
}

func newSolver(w *worker) *solver {
	s := &solver{}
	w.onNewEdge = append(w.onNewEdge, func(e *corpusEntry) {
		s.unsolved = append(s.unsolved[max(0, len(s.unsolved)-maxCorpusEntries):], e)
	})
	return s
}

// comparisonGoal is a comparison instruction, with the value that its other operand is to match.
type comparisonGoal struct {
	site    uint32
	operand uint64
}

// argField is the byte range of a value in an encoded argument. The solver treats the value as an integer: it is a
// Candid integer, or a few bytes of a text, a blob or a raw argument.
type argField struct {
	kind       candid.Kind
	start, end int
	// text is the byte range of the Candid text that contains the field, which must remain valid UTF-8. It is empty if
	// the field is not in a text.
	text [2]int
}

func (f argField) get(arg []byte) *big.Int { return candid.Integer(f.kind, arg[f.start:f.end]) }

// set returns the argument with another value in the field, or nil if that is invalid.
func (f argField) set(arg []byte, n *big.Int) []byte {
	if f.kind == candid.Nat && n.Sign() < 0 {
		return nil
	}
	encoded := candid.AppendInteger(nil, f.kind, n)
	if f.kind.Bits() > 0 {
		encoded = encoded[:f.end-f.start]
	}
	changed := slices.Concat(arg[:f.start], encoded, arg[f.end:])
	if !utf8.Valid(changed[f.text[0]:f.text[1]]) {
		return nil
	}
	return changed
}

// fields picks at random up to solveFields integers or byte ranges of an argument, for the solver to change.
func (g *stepGenerator) fields(arg []byte) (fields []argField) {
	// window adds up to two ranges of at most 8 bytes, mostly near start.
	window := func(start, end int, text bool) {
		for range min(2, end-start) {
			f := argField{kind: candid.Nat64, start: start + g.LogUniform(1, end-start) - 1}
			if g.WithProbability(50) {
				f.start -= (f.start - start) % 4
			}
			if f.end = min(f.start+8, end); text {
				f.text = [2]int{start, end}
			}
			fields = append(fields, f)
		}
	}

	parts, err := candid.Parts(nil, arg)
	if err != nil {
		window(0, len(arg), false)
		return fields
	}
	for _, p := range parts {
		switch c := value.ClassOf(p.Type); c {
		case value.Integer:
			fields = append(fields, argField{kind: p.Type.Kind, start: p.Start, end: p.End})
		case value.Text, value.Blob:
			window(p.End-len(value.Contents(c, arg[p.Start:p.End])), p.End, c == value.Text)
		}
	}

	g.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	return fields[:min(len(fields), solveFields)]
}

// explore implements strategy.
func (s *solver) explore(w *worker) error {
	var e *corpusEntry
	switch n := len(s.unsolved); {
	case n > 0 && w.generator.WithProbability(70):
		e, s.unsolved = s.unsolved[n-1], s.unsolved[:n-1]
	case w.latestFresh != nil && w.generator.WithProbability(50):
		e = &corpusEntry{trace: w.latestFresh}
	default:
		e = w.pickEntry()
	}

	steps, err := w.rewindToCall(e)
	if err != nil || len(steps) == 0 {
		return err
	}
	m, fields := w.methodOf(&steps[0]), w.generator.fields(steps[0].Arg)
	if m == nil || len(m.Args) > 0 || w.Paused(m.Center) || len(fields) == 0 || steps[0].Times > 0 {
		return nil
	}

	// All runs start from the state before the call. The first run has the original argument.
	w.pinned, steps = new(w.Save()), append(steps, sequence.Step{Action: sequence.Rest})
	if err := traceWithArgument(w, steps, steps[0].Arg); err != nil {
		return err
	}
	s.baseline = append(s.baseline[:0], w.coverage.comparisons...)
	for _, f := range fields {
		if err := s.solveField(w, steps, f); err != nil {
			return err
		}
	}
	return nil
}

// runWithArgument restores the state w.pinned and applies steps, with arg as the argument of the first step.
func runWithArgument(w *worker, steps []sequence.Step, arg []byte) error {
	saved := w.pinned
	if !w.savesStates() {
		saved = nil
	}

	// Without a saved state, goTo replays earlier steps, whose comparisons are not wanted.
	tracing := w.coverage.tracing
	w.coverage.tracing = false
	if err := w.goTo(w.pinned.Trace, saved); err != nil {
		return err
	}
	w.coverage.tracing = tracing

	call := steps[0]
	call.Arg = arg
	if err := w.step(call); err != nil {
		return err
	}
	return w.steps(steps[1:])
}

// traceWithArgument is like runWithArgument, and records the comparisons that the canisters execute in w.coverage.
func traceWithArgument(w *worker, steps []sequence.Step, arg []byte) error {
	w.coverage.tracing, w.coverage.comparisons = true, w.coverage.comparisons[:0]
	defer func() { w.coverage.tracing = false }()
	return runWithArgument(w, steps, arg)
}

// solveField runs steps with the field f of the first argument changed a little, and then with each candidate solution.
func (s *solver) solveField(w *worker, steps []sequence.Step, f argField) error {
	g, arg := w.generator, steps[0].Arg
	current, delta := f.get(arg), big.NewInt(1)
	if g.WithProbability(20) { // for code that compares byte by byte
		delta = value.Power(uint(8 * g.IntN(min(max(f.kind.Bits()/8, 4), 8))))
	}
	if current.Cmp(delta) >= 0 && current.Bit(delta.BitLen()-1) == 1 {
		// Subtract if the bit is set, so that exactly one bit changes and an xor with a constant is detected too.
		delta.Neg(delta)
	}

	changed := f.set(arg, new(big.Int).Add(current, delta))
	if changed == nil {
		return nil
	}
	if err := traceWithArgument(w, steps, changed); err != nil {
		return err
	}

	// An argument that reaches a new edge becomes a source of values for later calls.
	for _, n := range s.candidates(w, current, delta) {
		candidate, lastEdge := f.set(arg, n), w.workAtLastEdge
		if candidate == nil {
			continue
		}
		if err := runWithArgument(w, steps, candidate); err != nil {
			return err
		}
		if w.workAtLastEdge != lastEdge {
			g.Learn(candidate)
		}
	}
	return nil
}

// candidates returns values for a field that may make the operands of a comparison equal. It derives them from two
// traced runs: s.baseline with the field set to current, and w.coverage with it set to current+delta.
func (s *solver) candidates(w *worker, current, delta *big.Int) (list []*big.Int) {
	g := w.generator
	if s.attempts == nil || len(s.attempts) > 1<<16 {
		s.attempts = map[comparisonGoal]int{}
	}

	type option struct {
		comparisonGoal
		values []*big.Int
	}
	var options []option
	pairComparisons(s.baseline, w.coverage.comparisons, func(a, b program.Comparison) {
		// Make A the operand that has moved. The comparison is of use only if B has stayed, and differs from A.
		if a.A == b.A {
			a.A, a.B, b.A, b.B = a.B, a.A, b.B, b.A
		}
		target := comparisonGoal{a.Site, a.B}
		known := slices.ContainsFunc(options, func(o option) bool { return o.comparisonGoal == target })
		if a.A != b.A && a.B == b.B && a.A != a.B && !known && len(options) < 256 {
			options = append(options, option{target, solutions(current, delta, a, b.A)})
		}
	})

	// The goals with the fewest attempts come first, and a goal is skipped more often with each attempt.
	g.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
	slices.SortStableFunc(options, func(a, b option) int {
		return s.attempts[a.comparisonGoal] - s.attempts[b.comparisonGoal]
	})
	for _, o := range options {
		if len(list) >= solveCandidates || g.IntN(s.attempts[o.comparisonGoal]+1) > 1 {
			continue
		}
		s.attempts[o.comparisonGoal]++
		for _, n := range o.values {
			if s.attempts[o.comparisonGoal] > 1 {
				// On a repeated attempt, also try neighbouring values: the comparison may be < or > rather than ==.
				g.Near(n, 40)
			}
			if !slices.ContainsFunc(list, func(m *big.Int) bool { return m.Cmp(n) == 0 }) {
				list = append(list, n)
			}
		}
	}
	return list
}

// pairComparisons pairs the n-th execution of each comparison site in the first run with its n-th execution in the
// second. It calls do for each pair whose operands differ.
func pairComparisons(first, second []program.Comparison, do func(a, b program.Comparison)) {
	same := 0
	for ; same < min(len(first), len(second)) && first[same].Site == second[same].Site; same++ {
		if first[same] != second[same] {
			do(first[same], second[same])
		}
	}

	const most = 4096 // comparisons of each run that are matched after the runs diverge
	bySite := map[uint32][]program.Comparison{}
	for _, c := range second[same:min(len(second), same+most)] {
		bySite[c.Site] = append(bySite[c.Site], c)
	}
	for _, c := range first[same:min(len(first), same+most)] {
		if others := bySite[c.Site]; len(others) > 0 {
			if bySite[c.Site] = others[1:]; c != others[0] {
				do(c, others[0])
			}
		}
	}
}

// solutions returns field values that may make the operand c.A equal to c.B. It extrapolates from two (field,
// operand) samples: (current, c.A) and (current+delta, moved).
func solutions(current, delta *big.Int, c program.Comparison, moved uint64) (list []*big.Int) {
	width := 32
	if c.Wide {
		width = 64
	}
	slope, distance := moved-c.A, c.B-c.A
	shift := bits.TrailingZeros64(slope)
	at := func(steps *big.Int) *big.Int { return steps.Add(current, steps.Mul(steps, delta)) }

	// Solve steps*slope = distance modulo 2^width. The solution is unique modulo 2^free.
	free := width - shift
	steps := (distance >> shift) * inverse(slope>>shift)

	// Here the operands can never be equal, but the nearest value may still flip a < or > comparison.
	if bits.TrailingZeros64(distance) < shift {
		extend := func(n uint64) int64 { return int64(n) << (64 - width) >> (64 - width) }
		steps = uint64(extend(distance) / extend(slope))
	}

	// Either sign can be the one that fits the field's type, so a negative solution gets a second one, a period higher.
	signed := int64(steps) << (64 - free) >> (64 - free)
	list = append(list, at(big.NewInt(signed)))
	if list[0].Sign() < 0 {
		period := value.Power(uint(free))
		list = append(list, period.Add(list[0], period.Mul(period, new(big.Int).Abs(delta))))
	}

	// If one bit of the field has flipped one bit of the operand, the operand may be an xor of the field.
	if flipped := moved ^ c.A; bits.OnesCount64(flipped) == 1 && delta.BitLen() == 1 {
		xor := new(big.Int).SetUint64((c.A ^ c.B) >> bits.TrailingZeros64(flipped))
		list = append(list, xor.Xor(xor, current))
	}
	return list
}

// inverse returns the multiplicative inverse of an odd number modulo 2 to the power of 64, by Newton's method.
func inverse(odd uint64) uint64 {
	x := odd
	for range 5 {
		x *= 2 - odd*x
	}
	return x
}
