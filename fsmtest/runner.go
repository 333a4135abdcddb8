package fsmtest

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// game is one call of Run.
type game struct {
	Options
	t        testing.TB
	kind     reflect.Type    // of the machine
	home     string          // the machine's module
	made     int             // machines
	heard    map[*way]noise  // what is no finding
	told     map[*way]bool   // as a failure
	noted    map[*way]bool   // in any way
	places   map[string]bool // that were told, by kind
	troubles []*trouble      // that were told
	wary     bool            // the machine refuses a snapshot before its first command
	again    string          // the command that repeats a failure
	failed   bool
	pausing  bool        // hours of virtual time pass between commands
	deadline time.Time   // of the fuzzer for this list; zero: none
	judged   func(tally) // hears of each cluster, in a child process
}

func newGame(t testing.TB, o Options) *game {
	t.Helper()
	if o.New == nil || o.Command == nil {
		t.Fatal("fsmtest: Options need New, which makes a machine, and Command, which draws a command for it")
	}
	if o.Commands < 0 || o.Seeds < 0 || *seedsFlag < 0 {
		t.Fatalf("fsmtest: Options.Commands is %d, Options.Seeds %d and -fsmtest.seeds %d: none may be negative", o.Commands, o.Seeds, *seedsFlag)
	}
	o.Client.validate(t)
	if o.Commands == 0 {
		o.Commands = defaultCommands
	}
	g := &game{Options: o, t: t, told: map[*way]bool{}, noted: map[*way]bool{}, heard: map[*way]noise{}, places: map[string]bool{}}
	h := newHost(t)
	defer h.close()
	machine := o.New(h)
	if machine == nil {
		t.Fatal("fsmtest: New returned nil instead of a machine")
	}
	g.kind = reflect.TypeOf(machine)
	g.home = homeOf(g.kind)
	g.wary = refusesSnapshot(machine)
	return g
}

// homeOf gives the module that a type is from, as far as its path tells: host, owner and name.
func homeOf(t reflect.Type) string {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	path := strings.SplitN(t.PkgPath(), "/", 4)
	return strings.Join(path[:min(3, len(path))], "/")
}

// length gives the number of commands that a seed has. The first lists are short: what they show needs little shrinking.
func (g *game) length(seed uint64) int { return max(1, g.Commands/[]int{4, 64, 16, 1}[seed%4]) }

// draw makes the script of a seed.
func (g *game) draw(seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 0))
	commands := make([][]byte, g.length(seed))
	for i := range commands {
		commands[i] = g.Command(r)
	}
	s := g.script(r, commands)
	if seed%8 == 3 { // every other long list goes on for four fifths behind its snapshot: over a thousand commands, by default
		earlier := max(0, s.cut-(len(s.entries)+4)/5)
		s.cut, s.late = s.cut-earlier, s.late-earlier
	}
	return s
}

// script gives commands their indexes, and draws where a snapshot is taken and written.
func (g *game) script(r *rand.Rand, commands [][]byte) script {
	s := script{entries: number(r, commands, 0)}
	s.cut = len(s.entries)/4 + r.IntN(1+len(s.entries)/2)
	if r.IntN(4) == 0 {
		s.cut = 1 + r.IntN(3) // raft takes snapshots of machines that have applied little or nothing, too
	}
	s.cut = min(s.cut, len(s.entries))
	s.late = min(len(s.entries), s.cut+1+r.IntN(20))
	var other [][]byte
	for range 20 {
		other = append(other, g.Command(r))
	}
	s.other = number(r, other, 5)
	return s
}

// examine feeds machines one script in all ways, and reports what must not be.
func (g *game) examine(s script) {
	g.t.Helper()
	defer refuseTooLarge(g.t)
	plain := g.play(s, treatment{})
	if plain.trouble != nil {
		g.tell(g.troubled(s, plain))
		return
	}
	machine, fromSnapshot := g.sample(), g.play(s, restoring.other)
	for _, w := range ways {
		if g.told[w] || g.isOverdue() || w.fits != nil && !w.fits(machine) {
			continue
		}
		base, other := plain, fromSnapshot // the ways share these two outcomes; a difference is then confirmed with new machines
		if w.base.atCut != nil {
			base = fromSnapshot
		}
		if w != restoring {
			other = g.play(s, w.other)
		}
		f := g.byCause(g.confirm(w, s, g.judge(w, s, base, other, g.heard[w])))
		if f != nil && f.way == overwriting && !g.told[restoring] { // what a snapshot lacks, Restore cannot overwrite
			if lacks := g.find(restoring, script{entries: s.other, cut: len(s.other)}); lacks != nil {
				g.told[restoring] = true
				g.tell(lacks)
			}
		}
		if f != nil && !g.covers(f) {
			g.told[f.way], g.noted[f.way] = !f.note, true
			g.tell(f)
		}
	}
}

// covers reports whether a finding's trouble, or all its places, have been told already.
func (g *game) covers(f *finding) bool {
	if f.trouble != nil {
		return slices.ContainsFunc(g.troubles, f.trouble.same)
	}
	return len(f.differences) > 0 && f.where != inAnswers && !slices.ContainsFunc(f.differences, func(d difference) bool { return !g.places[d.kind] })
}

func (g *game) sample() raft.FSM {
	t := newHost(g.t)
	defer t.close()
	return g.machine(t)
}

func (g *game) machine(t *host) raft.FSM {
	g.made++
	return g.New(t)
}

// troubled shrinks a script that already fails when entries come one by one.
func (g *game) troubled(s script, out *outcome) *finding {
	if out.trouble.entry >= 0 {
		s = s.without(out.trouble.entry+1, len(s.entries))
	}
	return g.shrink(&finding{way: &way{}, trouble: out.trouble, script: s}, nil, g.after(shrinkTime))
}

// find plays a script in one way.
func (g *game) find(w *way, s script) *finding { return g.confirm(w, s, g.try(w, s, g.heard[w])) }

// confirm returns a finding that counts, with its fewest commands.
func (g *game) confirm(w *way, s script, f *finding) *finding {
	if f = g.recurring(w, s, f); f == nil {
		return nil
	}
	return g.shrink(f, g.heard[w], g.after(shrinkTime))
}

// recurring lets a difference count if machines that are treated alike do not have it, and if it comes again.
func (g *game) recurring(w *way, s script, f *finding) *finding {
	if f == nil {
		return nil
	}
	known := g.listen(w, s)
	maps.Copy(known, g.heard[w])
	g.heard[w] = known
	if w == restoring {
		g.caches(s, f.differences, known)
	}
	for found, played := 0, 0; found < 2; played++ {
		switch next := g.try(w, s, known); {
		case next != nil:
			f = next
			found++
		case played == g.tries(w)*2, g.isOverdue():
			return nil
		}
	}
	if f.note && g.noted[w] {
		return nil
	}
	return f
}

func (g *game) tell(f *finding) {
	g.t.Helper()
	for _, d := range f.differences {
		if f.where != inAnswers && f.way != overwriting { // no other way restores into a machine that holds something
			g.places[d.kind] = true
		}
	}
	if f.trouble != nil && !f.note {
		g.troubles = append(g.troubles, f.trouble)
	}
	g.say(g.report(f), f.note)
}

func (g *game) say(text string, note bool) {
	g.t.Helper()
	if note {
		g.t.Log("note: " + text)
		return
	}
	if g.again != "" {
		text += "to repeat it: " + g.again
	}
	g.failed = true
	g.t.Error(text)
}
