package fuzz

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/generate"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// valueGenerator generates argument values. It extends a generate.Generator with the values in a runner's state, and
// with the fuzzer's dictionary: the strings and round numbers in the modules under test.
type valueGenerator struct {
	*generate.Generator
	r *runner.Runner
	// words holds the short strings in each canister's data segments, by canister name.
	words map[string][][]byte
	// amounts are the constants of all modules that look like amounts (see value.RoundConstants).
	amounts []int64
	// durations are the constants of all modules that look like periods of time.
	durations []time.Duration
	// acceptsCycles caches the results of payable.
	acceptsCycles map[*canister.Module]bool
}

// newValueGenerator returns a valueGenerator for a runner in its initial state.
func newValueGenerator(r *runner.Runner, random *rand.Rand) *valueGenerator {
	v := &valueGenerator{r: r, words: map[string][][]byte{}, acceptsCycles: map[*canister.Module]bool{}}
	env := generate.Environment{Messages: func() *value.List { return r.Values }, Now: r.Explorer.Time,
		AnyCanister: v.canisterPrincipal}
	for _, u := range r.Users {
		env.Users = append(env.Users, u.Principal)
	}
	for _, a := range r.Apps {
		var names []string
		for _, m := range a.Last.Methods {
			names = append(names, m.Name)
		}
		env.Methods = append(env.Methods, names)
	}
	v.Generator = generate.New(random, env)

	for _, a := range r.Apps {
		v.readConstants(a, r.Named(a.Name).Module)
		v.Learn(value.InCandid(a.First.Module.Arg))
	}
	for _, m := range r.Config.Messages {
		v.Learn(value.InCandid(m.Arg))
	}
	return v
}

// payable reports whether a module may accept cycles, that is, whether it names a system call that does.
func (v *valueGenerator) payable(m *canister.Module) bool {
	accepts, known := v.acceptsCycles[m]
	if !known {
		accepts = bytes.Contains(m.Program.Binary, []byte("msg_cycles_accept"))
		v.acceptsCycles[m] = accepts
	}
	return accepts
}

// readConstants adds the constants and the short texts of the canister a to the dictionary. m is its first module.
func (v *valueGenerator) readConstants(a *runner.App, m *canister.Module) {
	// If a starts at an older release, the constants of the source come from the release under test.
	tested := m.Program
	if a.First != a.Last && bytes.Contains(a.Wasm, []byte(gobuild.Metadata)) {
		config := canister.Config{Limits: canister.DefaultLimits(), Rules: fsm.NewestRules}
		if p, err := config.Prepare(a.Wasm); err == nil { // the upgrade reports an error
			tested = p
		}
	}

	source := gobuild.ConstantsOf(tested)
	c := generate.Constants{SourceIntegers: source.Integers, SourceStrings: source.Strings, Words: wordsOf(m.Program)}
	if m.Probes != nil {
		c.Integers = m.Probes.Constants
	}
	if a.IsGoPackage() {
		c.Hints = &a.Last.Hints
	}
	v.SetConstants(a.Name, c)

	// The strings in a Go binary have no separators, and most are the runtime's, so the source's strings replace them.
	v.words[a.Name] = c.Words
	if len(source.Strings) > 0 {
		v.words[a.Name] = nil
	}
	for _, text := range source.Strings {
		v.words[a.Name] = append(v.words[a.Name], []byte(text))
	}

	// Most integers in a Go binary are addresses, so the source's integers are preferred.
	integers := c.SourceIntegers
	if len(integers) == 0 {
		integers = c.Integers
	}
	amounts, durations := value.RoundConstants(integers)
	v.amounts = append(v.amounts, amounts...)
	v.durations = append(v.durations, durations...)
}

// maxWords limits the result of wordsOf.
const maxWords = 4096

// wordsOf returns the short strings in a module's data segments.
func wordsOf(p *program.Program) (words [][]byte) {
	for _, segment := range p.Segments {
		data := segment.Bytes[:min(len(segment.Bytes), 1<<20)]
		for word := range bytes.FieldsFuncSeq(data, func(r rune) bool { return r <= ' ' || r > '~' }) {
			if len(word) >= 2 && len(word) <= 40 && len(words) < maxWords {
				words = append(words, word)
			}
		}
	}
	return words
}
