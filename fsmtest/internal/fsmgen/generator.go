package fsmgen

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/typed"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

const (
	// variedPercent is the share of the commands that are recorded ones with one new value.
	variedPercent = 20
	// maxExamples limits the recorded commands that are kept of one kind.
	maxExamples = 32
	// untriedPercent is the share of the commands that go to kinds without a success, for their first tries.
	untriedPercent, firstTries = 40, 24
	// maxPause limits the logs that a kind pauses for after a panic, which may be its way to refuse an entry.
	maxPause = 8
	// longPause is the unit of the pauses, in logs, after a command has cost its process.
	longPause = 16
	// never is the pause of a kind that is not sent.
	never = math.MaxInt
)

// generator implements fsmprogram.Generator.
type generator struct {
	entries *command.Entries
	hints   *hints.Hints
	source  *rand.PCG
	values  *generate.Generator
	typed   *typed.Generator
	// kinds has one for each form.
	kinds []*kind
	// logs counts the calls of Begin.
	logs  int
	hangs hangs

	// calls and messages have the values of the current log, and now is the time of its next entry.
	calls    *value.Call
	messages *value.List
	now      time.Time
	// pending has the form and the argument of the command whose outcome package typed waits for, or is nil.
	pending *value.Call
	cache   value.Cache
}

// kind is a form of command, with its results so far.
type kind struct {
	signature *value.Signature
	// examples are recorded commands, as typed arguments.
	examples     [][]byte
	hasSucceeded bool
	// isClean is set once it has succeeded without meeting an error, and tries counts its generated commands.
	isClean bool
	tries   int
	// stops counts the logs that it has ended. It pauses until generator.logs has reached resumesAt.
	stops, resumesAt int
	suspicion
}

// Constructor returns fsmprogram.Program.NewGenerator, which is nil if no form gives well-formed commands.
func Constructor(entries *command.Entries, h *hints.Hints) func(recorded []fsmlog.Log) fsmprogram.Generator {
	for form := range entries.Forms {
		if entries.IsWhole(form) {
			return func(recorded []fsmlog.Log) fsmprogram.Generator { return newGenerator(entries, h, recorded) }
		}
	}
	return nil
}

func newGenerator(entries *command.Entries, h *hints.Hints, recorded []fsmlog.Log) *generator {
	g := &generator{entries: entries, hints: h, source: rand.NewPCG(0, 0), cache: value.Cache{},
		hangs: hangs{harmless: map[outcome]bool{}}}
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
			IsCommand: true, Parsed: form.Samples(), TriesSparse: true, Center: i, Weight: 1})
	}
	g.typed = typed.New(g.values, methods, func() time.Time { return g.now })

	for _, log := range recorded {
		for _, e := range log.Entries {
			g.addExample(e)
		}
	}
	return g
}

// Renewed implements fsmprogram.Generator.
func (g *generator) Renewed(recorded []fsmlog.Log) fsmprogram.Generator {
	next := newGenerator(g.entries, g.hints, recorded)
	next.logs, next.hangs = g.logs, g.hangs
	for form, old := range g.kinds {
		k := next.kinds[form]
		k.hasSucceeded, k.stops, k.resumesAt = old.hasSucceeded, old.stops, old.resumesAt
		k.suspicion = old.suspicion
	}
	return next
}

// addExample offers the values of a recorded entry to all logs.
func (g *generator) addExample(e fsmlog.Entry) {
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

// Begin implements fsmprogram.Generator.
func (g *generator) Begin(seed uint64) {
	g.source.Seed(seed, 0)
	g.logs++
	g.calls = nil
	g.messages = nil
	g.pending = nil
	g.hangs.unproven = nil
	g.values.NewMix()
	g.typed.NewStyle()
}

// Next implements fsmprogram.Generator.
func (g *generator) Next(now time.Time) (data []byte, ok bool) {
	g.now = now
	if form := g.values.IntN(len(g.kinds)); g.values.WithProbability(variedPercent) && g.isReady(form) {
		if k := g.kinds[form]; k.examples != nil {
			data = g.entries.Data(form, g.values.Mutated(k.signature, generate.Pick(g.values, k.examples)))
			return data, data != nil
		}
	}

	// A pause only makes room for other kinds.
	choices := []func(int) bool{g.isReady, g.isAllowed}
	if g.values.WithProbability(untriedPercent) {
		choices = slices.Insert(choices, 0, g.isUntried)
	}
	for _, isChoice := range choices {
		if !g.hasForm(isChoice) {
			continue
		}
		if form, arg, ok := g.typed.Next(g.calls, isChoice); ok {
			g.kinds[form].tries++
			if data = g.entries.Data(form, arg); data != nil {
				g.pending = &value.Call{Center: form, Arg: arg}
			}
			return data, data != nil
		}
	}
	return nil, false
}

func (g *generator) hasForm(is func(form int) bool) bool {
	for form := range g.kinds {
		if is(form) {
			return true
		}
	}
	return false
}

func (g *generator) isUntried(form int) bool {
	k := g.kinds[form]
	return g.isReady(form) && !k.hasSucceeded && k.tries < firstTries
}

func (g *generator) isAllowed(form int) bool {
	k := g.kinds[form]
	awaitsTrial := k.isOnTrial && len(g.hangs.unproven) > 0
	isDropped := k.resumesAt == never || len(k.strikes) >= maxStrikes
	return !isDropped && !awaitsTrial && (k.hasSucceeded || !g.hangs.areTooMany())
}

func (g *generator) isReady(form int) bool {
	k := g.kinds[form]
	isDelayed := !k.hasSucceeded && g.logs < g.hangs.resumesAt
	return g.isAllowed(form) && g.logs >= k.resumesAt && !isDelayed
}

var indexHeader = candid.Header([]*candid.Type{{Kind: candid.Nat64}})

// Observe implements fsmprogram.Generator.
func (g *generator) Observe(e fsmlog.Entry, o fsmprogram.Observation) {
	succeeded := o.Effect == fsmprogram.Succeeded
	var c value.Call
	if g.pending != nil {
		c, g.pending = *g.pending, nil
		g.typed.Learn(succeeded && g.kinds[c.Center].isTrueSuccess(o), o.Depth)
	} else {
		c.Center, c.Arg = g.entries.Typed(e.Data)
	}

	if succeeded {
		c.Label, c.Decoded = int(e.Index), g.valuesOf(o.Reply)
		c.Index = binary.LittleEndian.AppendUint64(slices.Clone(indexHeader), e.Index)
		g.remember(c)
	} else if c.Center >= 0 && e.IsGenerated {
		g.pause(g.kinds[c.Center], o.Effect)
	}
	g.noteOutcome(outcome{form: c.Center, effect: o.Effect, depth: o.Depth}, e.IsGenerated)
}

// isTrueSuccess guesses whether a command that was not refused has done its work. Many machines only log an error. But
// a kind that always meets one may expect it, as when it looks for the key that it is about to create.
func (k *kind) isTrueSuccess(o fsmprogram.Observation) bool {
	k.isClean = k.isClean || !o.MetError
	return !o.MetError || !k.isClean && k.tries > 8*firstTries
}

// position is a result of Position. Both lists are immutable.
type position struct {
	calls    *value.Call
	messages *value.List
}

// Position implements fsmprogram.Generator.
func (g *generator) Position() any { return position{calls: g.calls, messages: g.messages} }

// Resume implements fsmprogram.Generator.
func (g *generator) Resume(at any) { g.calls, g.messages = at.(position).calls, at.(position).messages }

// remember offers the values of a successful entry to the rest of the log. Its Center is -1 if it has no form.
func (g *generator) remember(c value.Call) {
	g.messages = g.messages.WithMessage(c.Arg).WithMessage(c.Index).WithMessage(c.Decoded)
	if c.Center >= 0 {
		k := g.kinds[c.Center]
		if !k.hasSucceeded {
			g.hangs.working++
		}
		k.hasSucceeded = true
		k.isOnTrial = false
		g.calls = g.calls.Then(c)
	}
}

// pause keeps a kind from ending most logs. A crash also loses its log, and a hang costs many seconds.
func (g *generator) pause(k *kind, effect fsmprogram.Effect) {
	if k.resumesAt == never {
		return
	}

	switch effect {
	case fsmprogram.Panicked, fsmprogram.Denied:
		k.stops++
		k.resumesAt = g.logs + 1 + min(k.stops, maxPause)
	case fsmprogram.Crashed:
		k.stops++
		k.resumesAt = g.logs + longPause*k.stops
	case fsmprogram.Hung:
		g.attributeHang(k)
	}
}
