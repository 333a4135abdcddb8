//go:build cgo

package application

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/playback"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// rehearseTest returns the rehearsed call of a saved test, which has the given comment.
func rehearseTest(t *testing.T, comment string) playback.Step {
	const module = `(module
	  (import "ic0" "msg_reply" (func $reply))
	  (memory 1)
	  (func (export "canister_update spin") (local $i i32)
	    (loop $again
	      (br_if $again (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (i32.const 100000))))
	    (call $reply)))`
	return rehearseSaved(t, module, "lockstep-fuzz 1\n# "+comment+"\n1 owner calls app.spin ()\n")[0]
}

// rehearseSaved returns the rehearsed calls of a saved test.
func rehearseSaved(t *testing.T, module, text string) playback.Sequence {
	calls := []byte(text)
	corpus, file := t.TempDir(), filepath.Join(t.TempDir(), "app.wat")
	err := errors.Join(os.WriteFile(file, []byte(module), 0o600),
		os.WriteFile(filepath.Join(corpus, sequence.TestName(calls)), calls, 0o600))
	if err != nil {
		t.Fatal(err)
	}

	a := &App{Spec: Spec{Modules: []string{file}}, Warn: func(string) {},
		Read: func(path string, _ int64) ([]byte, error) { return os.ReadFile(path) }}
	defer a.Close()
	if err := a.Open(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.OpenCorpus(t.Context(), corpus); err != nil {
		t.Fatal(err)
	}
	return a.corpus.script[0]
}

// A saved sequence may call a getter that the build of a raft.FSM no longer offers.
func TestRehearsalSkipsAMissingGetter(t *testing.T) {
	module := fmt.Sprintf(`(module (@custom %q %q)
	  (import "ic0" "msg_reply" (func $reply))
	  (memory 1)
	  (func (export "canister_update apply") (call $reply)))`, metadata.FSMSection, new(metadata.FSM).Encode())

	played := rehearseSaved(t, module, `lockstep-fuzz 1
		owner calls app.cached ()
		owner calls app.apply (blob "a")`)
	if len(played) != 1 || played[0].Method != "apply" {
		t.Errorf("got %+v, want only the call of apply", played)
	}
}

// The player needs the cost of a slow call before it first plays it.
func TestRehearsalMeasuresFuel(t *testing.T) {
	if fuel := rehearseTest(t, "A test.").Fuel; fuel < 100_000 {
		t.Errorf("a loop of 100,000 turns has used %d units of fuel", fuel)
	}
}

// The comments are a stored format.
func TestSavedTestsKeepTheirLimits(t *testing.T) {
	for comment, isLimited := range map[string]bool{
		"Calls of a unit test, which may hold secrets.":       false,
		"On a cluster, its waits and slow calls are limited.": true,
	} {
		if step := rehearseTest(t, comment); !step.OfTest || step.Unlimited == isLimited {
			t.Errorf("with the comment %q: %+v", comment, step)
		}
	}
}

func TestRehearsalHasNoTimeZone(t *testing.T) {
	if zone := rehearseTest(t, "A test.").At.Location(); zone != time.UTC {
		t.Errorf("the call has the zone %v", zone)
	}
}
