package mapping

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

const size = 256 << 20

func wanted(f fsm.Footprint) state { return state{Footprint: f, isWanted: true} }

func tight(s state) state {
	s.isDiskTight = true
	return s
}

// Each letter of polls is a poll of a state. The actions are . for none, m to map, c to take a checkpoint first, and u
// to unmap. An F among the polls is a failure of the previous action. The replica has memory for six copies.
func TestPolicy(t *testing.T) {
	wide := wanted(fsm.Footprint{Large: size, Replaced: size, Private: size, Unsaved: size / 2, Changed: size / 10})
	larger := wide
	larger.Large = size * 5 / 4
	states := map[rune]state{
		// No large memory; a mapped state that is quiet.
		' ': {},
		'-': wanted(fsm.Footprint{Large: size, Private: size / privateShare, Changed: quietBytes}),
		// A burst; quiet after it; the same after a recent checkpoint, and after an older one.
		'B': wanted(fsm.Footprint{Large: size, Private: size, Unsaved: size, Changed: size / 10}),
		'q': wanted(fsm.Footprint{Large: size, Private: size, Unsaved: size}),
		's': wanted(fsm.Footprint{Large: size, Private: size, Unsaved: size / unsavedShare}),
		'S': wanted(fsm.Footprint{Large: size, Private: size, Unsaved: size / 5}),
		// Merged files at rest, under a narrow load, and under wide ones.
		'r': wanted(fsm.Footprint{Large: size, Replaced: size}),
		'h': wanted(fsm.Footprint{Large: size, Replaced: size, Private: size / 4, Changed: size / 10}),
		'W': wide,
		'T': tight(wide),
		'L': tight(larger),
		'X': tight(wanted(fsm.Footprint{Large: 2 * size, Replaced: size, Private: 2 * size,
			Unsaved: size, Changed: size})),
		'v': {Footprint: fsm.Footprint{Large: size, Replaced: size}}, // too few voters, or a deleted program
		'V': {Footprint: fsm.Footprint{Large: 3 * size, Replaced: size}},
		'w': {Footprint: fsm.Footprint{Large: size, Private: size, Replaced: size / replacedShare}},
	}

	for name, tc := range map[string]struct{ polls, want string }{
		"small state":               {"      ", "......"},
		"mapped state":              {"------", "......"},
		"steady load":               {"BBBBBBBB", "........"},
		"short pauses":              {"BqqBqqBqq", "........."},
		"rest":                      {"Bqqq", "...c"},
		"a checkpoint was due":      {"Bsss", "...m"},
		"it lacks too much":         {"BSSS", "...c"},
		"bursts wait longer":        {"BqqqBqqqqqqBqqqqqqq", "...c......c........"},
		"a long rest resets that":   {"Bqqq" + strings.Repeat("-", 24) + "Bqqq", "...c" + strings.Repeat(".", 27) + "c"},
		"merge at rest":             {"-r", ".m"},
		"merge under a narrow load": {"h", "m"},
		"a wide load keeps files":   {"WWWWWW", "......"},
		"unless the disk is tight":  {"T", "u"},
		"and memory is short":       {"L", "m"},
		"and shorter":               {"X", "."},
		"not wanted":                {"wwwwv", "....u"},
		"and little memory":         {"V", "m"},
		"failure":                   {"BsssFssssssssssss", "...m...........c"},
		"failure under load":        {"TFTTTTFTTTTTTT", "u...u......u"},
	} {
		p := newPolicy(6 * size)
		var got []byte
		for i, poll := range tc.polls {
			if poll == 'F' {
				continue
			}
			a := p.next(states[poll])
			if a != nothing {
				p.done(a, !strings.HasPrefix(tc.polls[i+1:], "F"))
			}
			got = append(got, ".mcu"[a])
		}
		if string(got) != tc.want {
			t.Errorf("%s: %s gives %s, want %s", name, tc.polls, got, tc.want)
		}
	}
}

// While the disk has no room for an optional checkpoint, replaced files must still be released.
func TestReplacedFilesAreReleasedOnATightDisk(t *testing.T) {
	for _, unsaved := range []uint64{0, 400 << 20} {
		p := newPolicy(0)
		s := tight(wanted(fsm.Footprint{Large: 1 << 30, Private: 400 << 20, Unsaved: 400 << 20}))
		releases := func(polls int) bool {
			for range polls {
				switch a := p.next(s); a {
				case mapNewCheckpoint:
					p.done(a, false)
				case mapNewest, unmap:
					return true
				}
			}
			return false
		}
		if releases(10 * maxPolls) {
			t.Fatal("the state is mapped without a checkpoint")
		}

		s.Unsaved, s.Replaced = unsaved, 1<<30 // a regular checkpoint and its merge have fitted
		if !releases(maxPolls + 1) {
			t.Errorf("with %d unsaved bytes, the replaced files are still held after the longest wait", unsaved)
		}
	}
}
