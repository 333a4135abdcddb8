package gobuild

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	wasmprogram "github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// WithSizeAdvice returns err, which is from loading the module wasm. If that is a Go package's module and is refused
// for its size or its number of functions, the error also says how to make it smaller. The refusal itself cannot, since
// its text is replicated.
func WithSizeAdvice(wasm []byte, err error) error {
	refusal, ok := errors.AsType[*wasmprogram.Refusal](err)
	isOverLimit := ok && strings.Contains(refusal.Reason, ", the limit is ") && refusal.Section != "export"

	// A refused module cannot be asked for its sections, so this looks for their names.
	switch {
	case !isOverLimit || !bytes.Contains(wasm, []byte(wasmprogram.PublicSection+Metadata)):
		return err
	case bytes.Contains(wasm, []byte(metadata.FSMSection)):
		return fmt.Errorf("%w. The module links all that the machine's package imports or embeds: give the files of "+
			"the server around it //go:build !wasip1, or test the machine natively with fsmtest", err)
	}
	return fmt.Errorf("%w. The module links all that its package imports or embeds: give the files that the program "+
		"does not need //go:build !wasip1", err)
}
