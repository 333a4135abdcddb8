//go:build cgo

package gobuild

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
)

func TestOptionalSectionNeverExceedsTheLimit(t *testing.T) {
	const first, second = "icp:private a", "icp:private b"
	wasm := appendSection([]byte("\x00asm\x01\x00\x00\x00"), first, strings.Repeat("x", 1000))
	room := maxMetadataBytes - 1000 - len(first) - len(second)
	config := canister.Config{Limits: canister.DefaultLimits(), Rules: fsm.NewestRules}

	for size, isKept := range map[int]bool{room: true, room + 1: false} {
		p, err := config.Prepare(appendIfRoom(wasm, second, strings.Repeat("x", size)))
		if err != nil {
			t.Fatal(err)
		}
		if _, has := p.Sections[second]; has != isKept {
			t.Errorf("a section of %d bytes: kept is %t", size, has)
		}
	}
}
