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
	// mutatedPercent is the share of commands that are a recorded command with one value generated anew.
	mutatedPercent = 20
	// maxExamples limits the recorded commands that are kept for one kind.
	maxExamples = 32
	// untriedPercent is the share of the other commands that is reserved for untried kinds.
	untriedPercent = 40
	// firstTries is the number of generated commands during which a kind without a success counts as untried.
	firstTries = 24
	// maxPanicPause limits a kind's pause after a panic, in logs. A panic may be the machine's way to refuse an entry.
	maxPanicPause = 8
	// pauseUnit is the unit of the pauses after a crash or a hang, in logs. Both cost the machine's process.
	pauseUnit = 16
	// never is the kind.resumesAt of a kind that is not sent at all.
	never = math.MaxInt
)

// generator implements fsmprogram.Generator. It chooses a kind of command, has package typed generate the argument, and
// encodes that as an entry's data. Later commands reuse the values of the log's successful commands and of their
// replies.
type generator struct {
	// entries converts between an entry's data and a typed argument, which is a Candid message.
	entries *command.Entries
	hints   *hints.Hints
	// source provides all random numbers. Begin seeds it for each log.
	source *rand.PCG
	// values generates single values, and mutates recorded commands.
	values *generate.Generator
	// typed generates whole commands, and learns which of them succeed.
	typed *typed.Generator
	// kinds has the state of each form, by its index in entries.Forms.
	kinds []*kind
	// logs counts the calls of Begin. Pauses are measured by it.
	logs  int
	hangs hangHistory

	// calls has the successful commands of the current log. The Center of a call is the index of its form.
	calls *value.Call
	// messages has the arguments, indexes and reply values of the current log's successful commands.
	messages *value.List
	// now is the time of the entry that is being generated.
	now time.Time
	// pending is the last command from package typed until Observe reports its outcome, and otherwise nil.
	pending *value.Call
	cache   value.Cache
}

// kind is a kind of command, with its results so far.
type kind struct {
	signature *value.Signature
	// examples are recorded commands of the kind, as typed arguments.
	examples [][]byte
	// hasSucceeded is set once a command of the kind has succeeded, whether recorded or generated.
	hasSucceeded bool
	// hasCleanSuccess is set once a generated command has succeeded without running code that handles an error.
	hasCleanSuccess bool
	// tries counts the commands that package typed has generated for the kind.
	tries int
	// endedLogs counts the logs that the kind has ended by a panic, a crash or a denial of the sandbox.
	endedLogs int
	// resumesAt is the value of generator.logs at which the kind's pause ends.
	resumesAt int
	kindHangs
}

// Constructor returns the value for fsmprogram.Program.NewGenerator, or nil if no form yields well-formed commands.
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
		hangs: hangHistory{harmless: map[outcome]bool{}}}
	g.values = generate.New(rand.New(g.source), generate.Environment{
		Messages: func() *value.List { return g.messages }, Now: func() int64 { return g.now.UnixNano() }})
	g.values.SetConstants("",
		generate.Constants{SourceIntegers: h.Source.Integers, SourceStrings: h.Source.Strings, Hints: h})

	var methods []typed.Method
	for i, form := range entries.Forms {
		types := form.Types()
		k := &kind{signature: &value.Signature{Described: true, Types: types, Header: candid.Header(types)}}
		// A part of such a form has an unknown type, so its commands might be malformed.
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

// Renewed implements fsmprogram.Generator. It keeps only the successes, the pauses and the evidence about hangs.
func (g *generator) Renewed(recorded []fsmlog.Log) fsmprogram.Generator {
	next := newGenerator(g.entries, g.hints, recorded)
	next.logs = g.logs
	next.hangs = g.hangs
	for form, old := range g.kinds {
		k := next.kinds[form]
		k.hasSucceeded = old.hasSucceeded
		k.endedLogs = old.endedLogs
		k.resumesAt = old.resumesAt
		k.kindHangs = old.kindHangs
	}
	return next
}

// addExample keeps a recorded entry for mutation, and makes its values available to the commands of all logs.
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
	if form := g.values.IntN(len(g.kinds)); g.values.WithProbability(mutatedPercent) && g.isReady(form) {
		if k := g.kinds[form]; k.examples != nil {
			data = g.entries.Data(form, g.values.Mutated(k.signature, generate.Pick(g.values, k.examples)))
			return data, data != nil
		}
	}

	// The first filter that yields a command wins. A pause only makes room for other kinds, so a paused kind is sent if
	// no other is left.
	filters := []func(int) bool{g.isReady, g.isAllowed}
	if g.values.WithProbability(untriedPercent) {
		filters = slices.Insert(filters, 0, g.isUntried)
	}
	for _, filter := range filters {
		if !g.hasForm(filter) {
			continue
		}
		if form, arg, ok := g.typed.Next(g.calls, filter); ok {
			g.kinds[form].tries++
			if data = g.entries.Data(form, arg); data != nil {
				g.pending = &value.Call{Center: form, Arg: arg}
			}
			return data, data != nil
		}
	}
	return nil, false
}

// hasForm reports whether any form passes a filter.
func (g *generator) hasForm(is func(form int) bool) bool {
	for form := range g.kinds {
		if is(form) {
			return true
		}
	}
	return false
}

// isUntried reports whether a form is ready, has never succeeded, and has had fewer than firstTries commands.
func (g *generator) isUntried(form int) bool {
	k := g.kinds[form]
	return g.isReady(form) && !k.hasSucceeded && k.tries < firstTries
}

// isAllowed reports whether a form may be sent now, apart from its pauses. hang.go explains strikes and trials.
func (g *generator) isAllowed(form int) bool {
	k := g.kinds[form]
	awaitsTrial := k.isOnTrial && len(g.hangs.unproven) > 0
	isDropped := k.resumesAt == never || len(k.strikes) >= maxStrikes
	return !isDropped && !awaitsTrial && (k.hasSucceeded || !g.hangs.areTooMany())
}

// isReady reports whether a form is allowed, and not paused.
func (g *generator) isReady(form int) bool {
	k := g.kinds[form]
	isDelayed := !k.hasSucceeded && g.logs < g.hangs.resumesAt
	return g.isAllowed(form) && g.logs >= k.resumesAt && !isDelayed
}

// indexHeader begins a Candid message that holds an entry's index. A later command may use an index as an ID.
var indexHeader = candid.Header([]*candid.Type{{Kind: candid.Nat64}})

// Observe implements fsmprogram.Generator.
func (g *generator) Observe(e fsmlog.Entry, o fsmprogram.Observation) {
	succeeded := o.Effect == fsmprogram.Succeeded

	// Package typed learns only from its own commands. The form of a recorded or mutated command must be decoded.
	var c value.Call
	if g.pending != nil {
		c, g.pending = *g.pending, nil
		g.typed.Learn(succeeded && g.kinds[c.Center].hasDoneWork(o), o.Depth)
	} else {
		c.Center, c.Arg = g.entries.Typed(e.Data)
	}

	if succeeded {
		c.Label, c.Decoded = int(e.Index), g.replyValues(o.Reply)
		c.Index = binary.LittleEndian.AppendUint64(slices.Clone(indexHeader), e.Index)
		g.remember(c)
	} else if c.Center >= 0 && e.IsGenerated {
		g.pause(g.kinds[c.Center], o.Effect)
	}
	g.noteOutcome(outcome{form: c.Center, effect: o.Effect, depth: o.Depth}, e.IsGenerated)
}

// hasDoneWork guesses whether a command that was not refused has done its work. Many machines only log an error, so a
// command that has handled an error normally counts as failed. But a kind that handles one in every command may expect
// it, as when it looks for the key that it is about to create.
func (k *kind) hasDoneWork(o fsmprogram.Observation) bool {
	k.hasCleanSuccess = k.hasCleanSuccess || !o.MetError
	return !o.MetError || (!k.hasCleanSuccess && k.tries > 8*firstTries)
}

// position is the result of Position: the generator's knowledge of one log. Both lists are immutable.
type position struct {
	calls    *value.Call
	messages *value.List
}

// Position implements fsmprogram.Generator.
func (g *generator) Position() any { return position{calls: g.calls, messages: g.messages} }

// Resume implements fsmprogram.Generator.
func (g *generator) Resume(at any) { g.calls, g.messages = at.(position).calls, at.(position).messages }

// remember makes the values of a successful entry available to the rest of the log, and notes the success of its kind.
// c.Center is -1 if the entry has no known form.
func (g *generator) remember(c value.Call) {
	g.messages = g.messages.WithMessage(c.Arg).WithMessage(c.Index).WithMessage(c.Decoded)
	if c.Center >= 0 {
		k := g.kinds[c.Center]
		if !k.hasSucceeded {
			g.hangs.workingKinds++
		}
		k.hasSucceeded = true
		k.isOnTrial = false
		g.calls = g.calls.Then(c)
	}
}

// pause suspends a kind after a failure, so that it does not end most logs. The pause grows with each failure. It is
// much longer after a crash, which also loses its log. A hang costs many seconds, so its cause is dropped.
func (g *generator) pause(k *kind, effect fsmprogram.Effect) {
	if k.resumesAt == never {
		return
	}

	switch effect {
	case fsmprogram.Panicked, fsmprogram.Denied:
		k.endedLogs++
		k.resumesAt = g.logs + 1 + min(k.endedLogs, maxPanicPause)
	case fsmprogram.Crashed:
		k.endedLogs++
		k.resumesAt = g.logs + pauseUnit*k.endedLogs
	case fsmprogram.Hung:
		g.attributeHang(k)
	}
}
