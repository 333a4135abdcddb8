package fsmcheck_test

import (
	"fmt"
	"io"
	"path"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/sources"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// hookedToy tells its server of a change of members.
type hookedToy struct {
	*toy
	hook func()
}

func (m *hookedToy) StoreConfiguration(uint64, raft.Configuration) { m.hook() }

func (m *hookedToy) Restore(r io.ReadCloser) error {
	if m.trait == "hook-lost" {
		m.hook = nil
	}
	return m.toy.Restore(r)
}

func placeOfHook() (file string, line int) {
	pc := reflect.ValueOf((*hookedToy).StoreConfiguration).Pointer()
	return runtime.FuncForPC(pc).FileLine(pc)
}

// hookedModules makes the frames of a hookedToy count as the user's.
func hookedModules(trait string) []sources.Module {
	if !strings.HasPrefix(trait, "hook-") {
		return nil
	}
	file, _ := placeOfHook()
	return []sources.Module{{Path: "toy", Dir: path.Dir(file)}}
}

func TestAFieldThatTheServerSets(t *testing.T) {
	longtest.Require(t, "starts many processes")
	file, line := placeOfHook()
	use := metadata.NilUse{Lines: []string{fmt.Sprintf("%s:%d", path.Base(file), line)}}
	log := logOf("add a")
	log.Entries = append(log.Entries,
		fsmlog.Entry{IsConfiguration: true, Data: raft.EncodeConfiguration(raft.Configuration{})})

	for _, c := range []struct {
		name, trait, word, text string
		upgrades, failOnPanics  bool
	}{
		{name: "left nil", trait: "hook-unset", word: "held", text: "guessed, and left hook nil"},
		{name: "in an upgrade", trait: "hook-unset", upgrades: true, word: "held", text: "guessed, and left hook nil"},
		{name: "--fail-on traps", trait: "hook-unset", failOnPanics: true, word: "1 of traps", text: "left hook nil"},
		{name: "made nil", trait: "hook-lost", word: "1 of snapshots", text: "StoreConfiguration failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, o := toyRun(t, c.trait)
			p.ServerFields = []metadata.ServerField{{Path: "hook", Uses: []metadata.NilUse{use}}}
			o.FailOnPanics = c.failOnPanics
			replay := fsmcheck.Replay
			log.Places = &fsmlog.Places{Snapshot: 1, Persist: 1}
			if c.upgrades {
				old, _ := toyRun(t, "correct")
				replay = (&fsmcheck.Upgrade{Old: old}).Replay
				log.Places = &fsmlog.Places{Snapshot: 2, Persist: 2}
			}

			result, err := replay(t.Context(), p, []fsmlog.Log{log}, o)
			if word, text := textOf(check(t, result, err)); word != c.word || !strings.Contains(text, c.text) {
				t.Errorf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}
		})
	}
}
