package gobuild

import (
	"encoding/binary"
	"strings"
	"testing"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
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
		"machine":          {tooManyFunctions, []string{ofGo, metadata.FSMSection}, "natively with fsmtest"},
		"another language": {tooManyFunctions, nil, "the limit is 50000"},
		"another refusal":  {header + "\x63\x00", []string{ofGo}, "99"},
	} {
		wasm := []byte(c.module)
		for _, section := range c.sections {
			wasm = appendSection(wasm, section, "")
		}

		_, err := workload.ParseModule("a", wasm)
		if err = WithSizeAdvice(wasm, err); err == nil || !strings.HasSuffix(err.Error(), c.ending) {
			t.Errorf("%s: got the error %v, want the ending %q", name, err, c.ending)
		}
	}
}
