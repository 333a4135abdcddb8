package reads

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// Each line that reads a field has a label in its comment.
const program = `package app
import "sync/atomic"
type Box[T any] struct{ v T }
type Other struct{ n int }
type Gate struct {
	*Box[int]
	n, key, raw int
	count atomic.Int64
	log   []int
	byKey map[int]*struct{ hits int }
}
type fsm Gate
func (g *fsm) apply(o Other) int {
	g.n++
	g.n = max(g.n, 1)
	g.log = append(g.log, g.n) // appended
	g.byKey[g.key].hits += 2 // index
	delete(g.byKey, 1)
	g.count.Add(1)
	atomic.AddInt(&g.raw, 1)
	println(g.v) // promoted
	if g.n > 0 { // if
		return o.n // other
	}
	if n := g.n; n > 1 { // header
	}
	return g.n // return
}`

func TestOf(t *testing.T) {
	code := sourcetest.Load(t, "example.com/app", program, map[string]string{
		"sync/atomic": "package atomic; type Int64 struct{}; func (*Int64) Add(int) {}; func AddInt(*int, int) {}"})
	code.Root.GoFiles = []string{"app.go"}
	f := NewFinder(code)

	for name, want := range map[string]string{
		"Gate.n": "if return header appended", "fsm.n": "if return header appended", "app.Other.n": "other",
		"Gate.key": "index", "Box.v": "promoted", "Gate.Box/lru.Cache.size": "promoted",
		"Gate.log": "", "Gate.byKey": "", "Gate.byKey.hits": "", "Gate.count": "", "Gate.raw": "",
		"the state": "unknown", "Gate.gone": "unknown", "lib.Other.n": "unknown", "app.Other": "unknown",
	} {
		var labels []string
		reads, isKnown := f.Of(name)
		if !isKnown {
			labels = append(labels, "unknown")
		}
		for _, e := range reads {
			words := strings.Fields(strings.Split(program, "\n")[code.Fset.Position(e.Pos()).Line-1])
			labels = append(labels, words[len(words)-1])
		}
		if got := strings.Join(labels, " "); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
