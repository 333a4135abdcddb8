package fsmtest

import (
	"math/rand/v2"
	"strings"
	"testing"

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
