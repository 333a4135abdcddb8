package fsmtest

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
)

func TestAThousandCommandsFollowARestore(t *testing.T) {
	rn := &runner{Options: Options{Commands: defaultCommands, Command: func(*rand.Rand) []byte { return nil }}}
	for _, seed := range []uint64{3, 11} {
		s := rn.generate(seed)
		if n := s.without(0, s.cut).commands(); n < 1000 {
			t.Errorf("seed %d has %d commands behind its snapshot", seed, n)
		}
	}
}

func TestReportNamesTheLineOfTheCommand(t *testing.T) {
	s := script{entries: []entry{{data: []byte("set")}, {data: []byte("get")}}, cut: 1}
	for w, line := range map[*check]string{&clockCheck: "2", restoreCheck: "3"} {
		text := new(runner).report(&finding{check: w, where: inAnswers, entry: 1, script: s})
		if !strings.Contains(text, "answers command "+line) || !strings.Contains(text, line+"  get") {
			t.Errorf("want line %s named:\n%s", line, text)
		}
	}
}

func TestCyclesWithoutPointers(t *testing.T) {
	folder := func(size int) *image.Image {
		list := []any{size, nil}
		list[1] = list
		root := map[string]any{"list": list}
		root["child"] = map[string]any{"..": root}
		m, _ := new(image.Rule).Read(root)
		return m
	}
	if same, other := image.Differences(folder(1), folder(1)), image.Differences(folder(1), folder(2)); len(same) != 0 || len(other) != 1 {
		t.Errorf("equal values differ at %v, others at %v", same, other)
	}
}

// tickingMachine has a goroutine that adds a key to a map every two milliseconds.
type tickingMachine struct {
	raft.MockFSM
	ticks map[int]bool
}

func newTickingMachine(t testing.TB) raft.FSM {
	m := &tickingMachine{ticks: map[int]bool{}}
	quit := make(chan struct{})
	t.Cleanup(func() { close(quit) })
	go func() {
		for every := time.Tick(2 * time.Millisecond); ; {
			select {
			case <-quit:
				return
			case <-every:
				m.Lock()
				m.ticks[len(m.ticks)] = true
				m.Unlock()
			}
		}
	}()
	return m
}

// In virtual time, two runs of a script are always equal, as they can be by chance on a busy computer.
func TestElementsThatAGoroutineAddsAreNoise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rn := newRunner(t, Options{New: newTickingMachine, Command: func(*rand.Rand) []byte { return nil }})
		if known := rn.learnNoise(repeatCheck, script{}); !known[".ticks[*]"] {
			t.Errorf("the noise is only %v", known)
		}
	})
}
