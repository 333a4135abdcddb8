package gobuild

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestGettersOnTheHost(t *testing.T) {
	found, err := inspectModule(t, map[string]string{
		"a.go": strings.Replace(hostMachine, "type store struct{ keys map[string]int }", "type store Base", 1),
		"b.go": `package a
type stats struct{ hits int }
type Base struct{ keys map[string]int; stats *stats }
func (s *store) Len() int { return len(s.keys) }
func (s *store) Take() int { delete(s.keys, ""); return 0 }
func (s *store) Cached() int { return fill(s) }
func fill(s *store) int { s.keys[""] = 1; return 0 }
func (b *Base) Take() int { return 0 }
func (b *Base) Get(key string) int { return b.keys[key] }
func (b *Base) Hits() int { return b.stats.hits }
func (b *Base) Role() int { return 0 }
func (b *Base) InvariantA() bool { return true }
//lockstep:ignore
func (b *Base) Ignored() int { return 0 }
//lockstep:query
func (b *Base) SetSize() int { return 0 }
//lockstep:local stats Base.Role`})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(found.Getters()), "[Len Get SetSize]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	found.Source.Failure = errors.New("unknown syntax")
	if got, want := fmt.Sprint(found.Getters()), "[SetSize]"; got != want {
		t.Errorf("without effects: got %s, want %s", got, want)
	}
}

func TestRisksOnTheHost(t *testing.T) {
	machine := strings.NewReplacer("keys map[string]int }", "keys map[string]int; node int }", "dir string",
		"dir string, node int", "int{}}", "int{}, node: node}", "weigh(c.Key)", "s.node",
		"(*store) Snapshot", "(s *store) Snapshot",
		"return nil, nil", "json.Marshal(s.keys); return nil, nil").Replace(hostMachine)
	found, err := inspectModule(t, map[string]string{
		"a.go": machine,
		"a_test.go": hostTest + strings.Replace(opens, "TempDir()", "TempDir(), 1", 1) +
			"func (s *store) Fill() { s.keys[``] = 1 }",
		"b.go": `package a
func (s *store) Expire() { clear(s.keys) }
func (s *store) Excused() { clear(s.keys) }
//lockstep:ignore
func (s *store) Ignored() { clear(s.keys) }
//lockstep:local store.Excused`})
	if err != nil {
		t.Fatal(err)
	}

	want := "Expire writes replicated fields outside Apply; " +
		"Apply stores the constructor's argument node, which must be the same on all replicas"
	if got := strings.Join(found.Risks(), "; "); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
