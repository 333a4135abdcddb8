package gobuild

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestSizeAdvice(t *testing.T) {
	const header = "\x00asm\x01\x00\x00\x00"
	const functionSection = 3
	count := binary.AppendUvarint(nil, 60_000)
	tooManyFunctions := header + string(append([]byte{functionSection, byte(len(count))}, count...))
	ofGo := wasmprogram.PublicSection + Metadata

	for name, c := range map[string]struct {
		module   string
		sections []string
		ending   string
	}{
		"program":          {tooManyFunctions, []string{ofGo}, "does not need //go:build !wasip1"},
		"machine":          {tooManyFunctions, []string{ofGo, metadata.FSMSection}, "raft.FSM in a test file"},
		"another language": {tooManyFunctions, nil, "the limit is 50000"},
		"another refusal":  {header + "\x63\x00", []string{ofGo}, "99"},
	} {
		wasm := []byte(c.module)
		for _, section := range c.sections {
			wasm = appendSection(wasm, section, "")
		}

		_, err := workload.ParseModule("a", wasm)
		if err = (&Module{Wasm: wasm}).WithSizeAdvice(err); err == nil || !strings.HasSuffix(err.Error(), c.ending) {
			t.Errorf("%s: got the error %v, want the ending %q", name, err, c.ending)
		}
	}
}

func TestSizeAdviceHasTheOutline(t *testing.T) {
	dir := writeMachine(t, map[string]string{"b.go": emptyStep})
	err := withSettings(t.Context(), dir, Flags{}, func(ctx context.Context) error {
		s, err := loadProgram(ctx, dir, false)
		if err != nil {
			return err
		}
		return s.explainLargeFSM(dir, errors.New("too large"))
	})
	if want := "raft.FSM {\n        return &fsm{}\n    }"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %v, want the ending %s", err, want)
	}
}
