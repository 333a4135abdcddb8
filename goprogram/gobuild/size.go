package gobuild

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// WithSizeAdvice returns err, the error from loading m.Wasm. If the module is a Go package's, and is refused for its
// size or its number of functions, the result also says how to make it smaller. The refusal itself cannot say that: its
// text is a replicated result, and must not change.
func (m *Module) WithSizeAdvice(err error) error {
	refusal, ok := errors.AsType[*wasmprogram.Refusal](err)
	isOverLimit := ok && strings.Contains(refusal.Reason, ", the limit is ") && refusal.Section != "export"

	// A refused module cannot be asked for its sections, so this looks for their names.
	switch {
	case !isOverLimit || !bytes.Contains(m.Wasm, []byte(wasmprogram.PublicSection+Metadata)):
		return err
	case m.explainLargeFSM != nil:
		return m.explainLargeFSM(err)
	case bytes.Contains(m.Wasm, []byte(metadata.FSMSection)): // a raft.FSM from a .wasm file, without its source
		return fmt.Errorf("%w. %s, or let cluster fuzz judge the package natively, with %s in a test file", err,
			largeFSMAdvice, raftfsm.NativeSignature)
	}
	return fmt.Errorf("%w. The module links all that its package imports or embeds: give the files that the program "+
		"does not need //go:build !wasip1", err)
}

const largeFSMAdvice = "The module links all that the machine's package imports or embeds: give the files of the " +
	"server around it //go:build !wasip1"

// explainLargeFSM implements Module.explainLargeFSM. It points to the native judge, which needs no module.
func (s *source) explainLargeFSM(dir string, refusal error) error {
	if s.settings.declarations(dir).hasNative() {
		return needsModuleError(dir, refusal.Error(), refusal)
	}
	return fmt.Errorf("%w. %s.\n%s", refusal, largeFSMAdvice, s.fsm.NativeAdvice())
}
