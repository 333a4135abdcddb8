package runner

import (
	"strconv"
	"sync"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// valueText formats an argument or a reply of the named canister as Candid text, with the field names of its interface.
// The text may be truncated.
func (t *Target) valueText(canister string, message []byte) string {
	var names map[uint32]string
	if a := t.App(canister); a != nil {
		names = a.Last.fieldNames()
	} else if canister == fsm.ManagementCanister {
		names = managementNames()
	} else {
		names = t.created.fieldNames()
	}
	text, err := candid.Decode(message, names)
	if err != nil {
		return display.Shortened(rawText(message))
	}
	return display.Shortened(t.Readable(text))
}

// rawText formats a message that is not Candid.
func rawText(message []byte) string {
	if calltext.IsText(message) {
		return strconv.Quote(string(message))
	}
	return "bytes " + candid.Quote(message)
}

var managementNames = sync.OnceValue(func() map[uint32]string {
	d, err := candid.Parse(fsm.ManagementInterface)
	if err != nil {
		panic(err)
	}
	return d.Names()
})

func (r *Release) fieldNames() map[uint32]string {
	if r == nil || r.Module.Interface == nil {
		return nil
	}
	return r.Module.Interface.Names()
}
