package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
)

// ofUnknownGo returns a state whose module is a Go package that does not name its version of Go.
func ofUnknownGo(version uint64) *State {
	const section = "icp:public lockstep:go"
	module := append([]byte("\x00asm\x01\x00\x00\x00\x00"), byte(len(section)+1), byte(len(section)))
	module = append(module, section...)
	code := gostate.Memory{Pages: 1, ReadPage: func(_ uint64, buf []byte) error { copy(buf, module); return nil }}
	return &State{Canisters: []statesource.Canister{
		{Name: "app", Version: version, Code: code, CodeBytes: uint64(len(module))}}}
}

func recorded(steps int, o Options) *Recorder {
	r := New(ofUnknownGo(0), o)
	for n := 1; n <= steps; n++ {
		r.Add(Event{Number: n, Canister: "app", Method: "inc", Log: slices.Repeat([]string{"secret"}, 15),
			Result: fsm.Result{Status: fsm.StatusReplied, Reply: []byte("DIDL\x00\x00")}}, ofUnknownGo(uint64(n)))
	}
	return r
}

func TestAStorySaysWhatItLacks(t *testing.T) {
	s := recorded(100, Options{}).Story()
	if len(s.Steps) != 61 || s.Steps[20].Omitted != 40 || s.Steps[21].Number != 61 {
		t.Errorf("want 20 steps, a gap of 40 and 40 more:\n%s", s.Text())
	}
	if log := s.Steps[0].Log; len(log) != 11 || log[10] != "… 5 more lines" {
		t.Errorf("got the log %q", log)
	}
	if len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "which version of Go") {
		t.Errorf("got the notes %q", s.Notes)
	}
}

func TestAPrivateStoryHasNoLog(t *testing.T) {
	if got, want := recorded(1, Options{Private: "Private."}).Story().Text(), "  1  0s  inc() → ok\nPrivate.\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
