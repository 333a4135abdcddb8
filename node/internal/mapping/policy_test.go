package mapping

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

// Each letter of polls is a poll of a state. The actions are . for none, m to map, c to take a checkpoint first, and u
// to unmap. An F among the polls is a failure of the previous action.
func TestMapPolicy(t *testing.T) {
	const large = 256 << 20
	states := map[rune]fsm.Footprint{
		' ': {},                                                                  // no large memory
		'-': {Large: large, Private: large / privateShare, Changed: quietBytes},  // mapped, and quiet
		'B': {Large: large, Private: large, Unsaved: large, Changed: large / 10}, // a burst
		'q': {Large: large, Private: large, Unsaved: large},                      // quiet after it
		's': {Large: large, Private: large, Unsaved: large / unsavedShare},       // the same after a checkpoint
		'r': {Large: large, Replaced: large},                                     // merged files
		'h': {Large: large, Replaced: large, Private: large / 4, Changed: large / 10},
		'G': {Large: 2 * large, Replaced: large, Private: large, Changed: large / 10},
		'd': {Replaced: large},
		'v': {Mapped: large, Replaced: large}, // too few voters
		'V': {Mapped: 2 * large, Replaced: large},
		'w': {Mapped: large, Replaced: large / replacedShare},
		'R': {Large: large, Replaced: large, Private: large, Changed: large / 10},
	}
	for name, tc := range map[string]struct{ polls, want string }{
		"small state":                 {"      ", "......"},
		"mapped state":                {"------", "......"},
		"steady load":                 {"BBBBBBBB", "........"},
		"short pauses":                {"BqqBqqBqq", "........."},
		"rest":                        {"Bqqq", "...c"},
		"a checkpoint was due":        {"Bsss", "...m"},
		"bursts wait longer":          {"BqqqBqqqqqqBqqqqqqq", "...c......c........"},
		"a long rest resets that":     {"Bqqq" + strings.Repeat("-", 24) + "Bqqq", "...c" + strings.Repeat(".", 27) + "c"},
		"merge at rest":               {"-r", ".m"},
		"merge under a narrow load":   {"h", "m"},
		"merge under a wide load":     {"R", "u"},
		"the same with little memory": {"G", "m"},
		"deleted program":             {"d", "u"},
		"too few voters":              {"wv", ".u"},
		"and little memory":           {"V", "m"},
		"failure":                     {"BsssFssssssssssss", "...m...........c"},
		"failure under load":          {"RFRRRRFRRRRRRR", "u...u......u"},
	} {
		p := NewPolicy(DefaultQuiet, unmapShare*large)
		var got []byte
		for _, poll := range tc.polls {
			if poll == 'F' {
				p.Failed()
				continue
			}
			got = append(got, ".mcu"[p.Next(states[poll])])
		}
		if string(got) != tc.want {
			t.Errorf("%s: %s gives %s, want %s", name, tc.polls, got, tc.want)
		}
	}
}
