package fsmgen

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/generate"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/typed"
	"github.com/lockstep-raft/lockstep/internal/goprogram/command"
	"github.com/lockstep-raft/lockstep/internal/goprogram/hints"
	"github.com/lockstep-raft/lockstep/internal/goprogram/value"
)

const (
	// variedPercent is the share of the commands that are recorded ones with one new value.
	variedPercent = 20
	// maxExamples limits the recorded commands that are kept of one kind.
	maxExamples = 32
	// maxHangs is the number of hangs after which no kind is tried that has not succeeded yet.
	maxHangs = 2
	// never is the pause of a kind that is not sent.
	never = math.MaxInt
)

// generator implements fsmcheck.Generator.
type generator struct {
	entries *command.Entries
	source  *rand.PCG
	values  *generate.Generator
	typed   *typed.Generator
	// kinds has one for each form.
	kinds []*kind
	// logs counts the calls of Begin.
	logs, hangs int

	// calls and messages have the values of the current log, and now is the time of its next entry.
	calls    *value.Call
	messages *value.List
	now      time.Time
	// isLearning is set while package typed waits for the outcome of its command.
	isLearning bool
	cache      value.Cache
}

// kind is a form of command, with its results so far.
type kind struct {
	signature *value.Signature
	// examples are recorded commands, as typed arguments.
	examples     [][]byte
	hasSucceeded bool
	// stops counts the logs that it has ended. It pauses until generator.logs has reached resumesAt.
	stops, resumesAt int
}

// Constructor returns fsmcheck.Program.NewGenerator, which is nil if no form gives well-formed commands.
func Constructor(entries *command.Entries, h *hints.Hints) func(recorded []fsmcheck.Log) fsmcheck.Generator {
	for form := range entries.Forms {
		if entries.IsWhole(form) {
			return func(recorded []fsmcheck.Log) fsmcheck.Generator { return newGenerator(entries, h, recorded) }
		}
	}
	return nil
}

func newGenerator(entries *command.Entries, h *hints.Hints, recorded []fsmcheck.Log) *generator {
	g := &generator{entries: entries, source: rand.NewPCG(0, 0), cache: value.Cache{}}
	g.values = generate.New(rand.New(g.source), generate.Environment{
		Messages: func() *value.List { return g.messages }, Now: func() int64 { return g.now.UnixNano() }})
	g.values.SetConstants("",
		generate.Constants{SourceIntegers: h.Source.Integers, SourceStrings: h.Source.Strings, Hints: h})

	var methods []typed.Method
	for i, form := range entries.Forms {
		types := form.Types()
		k := &kind{signature: &value.Signature{Described: true, Types: types, Header: candid.Header(types)}}
		if !entries.IsWhole(i) {
			k.resumesAt = never
		}
		g.kinds = append(g.kinds, k)
		methods = append(methods, typed.Method{Signature: k.signature, Name: "apply " + form.Name, Hints: h,
			IsCommand: true, Center: i, Weight: 1})
	}
	g.typed = typed.New(g.values, methods, func() time.Time { return g.now })

	for _, log := range recorded {
		for _, e := range log.Entries {
			g.addExample(e)
		}
	}
	return g
}

// addExample offers the values of a recorded entry to all logs.
func (g *generator) addExample(e fsmcheck.Entry) {
	form, arg := g.entries.Typed(e.Data)
	if form < 0 || e.IsConfiguration {
		return
	}

	k := g.kinds[form]
	isKnown := slices.ContainsFunc(k.examples, func(old []byte) bool { return slices.Equal(old, arg) })
	if len(k.examples) < maxExamples && !isKnown {
		k.examples = append(k.examples, arg)
		g.values.Learn(arg)
	}
}

// Begin implements fsmcheck.Generator.
func (g *generator) Begin(seed uint64) {
	g.source.Seed(seed, 0)
	g.logs++
	g.calls = nil
	g.messages = nil
	g.isLearning = false
	g.values.NewMix()
	g.typed.NewStyle()
}

// Next implements fsmcheck.Generator.
func (g *generator) Next(now time.Time) (data []byte, ok bool) {
	g.now = now
	if form := g.values.IntN(len(g.kinds)); g.values.WithProbability(variedPercent) && g.isReady(form) {
		if k := g.kinds[form]; k.examples != nil {
			data = g.entries.Data(form, g.values.Mutated(k.signature, generate.Pick(g.values, k.examples)))
			return data, data != nil
		}
	}

	// A pause only makes room for other kinds.
	form, arg, ok := g.typed.Next(g.calls, g.isReady)
	if !ok {
		form, arg, ok = g.typed.Next(g.calls, g.isAllowed)
	}
	if !ok {
		return nil, false
	}
	data = g.entries.Data(form, arg)
	g.isLearning = data != nil
	return data, data != nil
}

func (g *generator) isAllowed(form int) bool {
	k := g.kinds[form]
	return k.resumesAt != never && (k.hasSucceeded || g.hangs < maxHangs)
}

func (g *generator) isReady(form int) bool {
	return g.isAllowed(form) && g.logs >= g.kinds[form].resumesAt
}

var indexHeader = candid.Header([]*candid.Type{{Kind: candid.Nat64}})

// Observe implements fsmcheck.Generator.
func (g *generator) Observe(e fsmcheck.Entry, effect fsmcheck.Effect, reply *image.Image) {
	if g.isLearning {
		g.typed.Learn(effect == fsmcheck.Succeeded, 0) // a native machine has no coverage
		g.isLearning = false
	}

	form, arg := g.entries.Typed(e.Data)
	if effect == fsmcheck.Succeeded {
		g.remember(value.Call{Label: int(e.Index), Center: form, Arg: arg, Decoded: g.valuesOf(reply),
			Index: binary.LittleEndian.AppendUint64(slices.Clone(indexHeader), e.Index)})
	} else if form >= 0 && e.IsGenerated {
		g.pause(g.kinds[form], effect)
	}
}

// remember offers the values of a successful entry to the rest of the log. Its Center is -1 if it has no form.
func (g *generator) remember(c value.Call) {
	g.messages = g.messages.WithMessage(c.Arg).WithMessage(c.Index).WithMessage(c.Decoded)
	if c.Center >= 0 {
		g.kinds[c.Center].hasSucceeded = true
		g.calls = g.calls.Then(c)
	}
}

// pause keeps a kind from ending most logs. A crash also loses its log, and a hang costs many seconds.
func (g *generator) pause(k *kind, effect fsmcheck.Effect) {
	const crashFactor = 16
	if k.resumesAt == never {
		return
	}

	switch effect {
	case fsmcheck.Panicked, fsmcheck.Denied:
		k.stops++
		k.resumesAt = g.logs + 1 + k.stops
	case fsmcheck.Crashed:
		k.stops++
		k.resumesAt = g.logs + crashFactor*k.stops
	case fsmcheck.Hung:
		g.hangs++
		k.resumesAt = never
	}
}
