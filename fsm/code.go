package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Code is what a message will need compiled: a module for a canister, or the canister's own under limits that are to change.
type Code struct {
	// Canister is its name, or its principal's text; that of one that is to be made is of no use and no harm.
	Canister string
	// Module is nil for the canister's own. It must not be changed.
	Module []byte
	// Limits are changes of the canister's, as in "MemoryBytes=65536 StackUnits=1000"; "" for none.
	Limits string
}

// CodeOf gives the code that a client's message will need, false if it needs none that is not there: that of a message which
// brings a module or changes a canister's limits, also as the argument of the management canister's methods.
func CodeOf(m *Message, cluster Limits) (Code, bool) {
	switch {
	case m.Kind == KindInstall || m.Kind == KindUpgrade || m.Kind == KindReinstall:
		return Code{Canister: m.Canister, Module: m.Module}, true
	case m.Kind == KindLimits:
		return Code{Canister: m.Canister, Limits: string(m.Arg)}, m.Canister != ""
	case m.Kind != KindUpdate || m.Canister != ManagementCanister || m.Method != "install_code" && m.Method != "update_settings":
		return Code{}, false
	}
	args, err := candid.Args(m.Arg)
	if err != nil || len(args) == 0 {
		return Code{}, false
	}
	c := Code{Canister: targetOf(args[0])}
	if m.Method == "install_code" {
		installation, err := installation(args[0])
		c.Module = installation.module
		return c, err == nil
	}
	settings := canisterSettings{}
	field, err := args[0].Field("settings")
	if err != nil || settings.change(field, cluster.Canister) != nil || settings.limits.MemoryBytes == 0 {
		return Code{}, false
	}
	c.Limits = fmt.Sprintf("MemoryBytes=%d", settings.limits.MemoryBytes)
	return c, true
}

// targetOf is the text of the principal that an argument names; "" if it names none.
func targetOf(arg candid.Raw) string {
	field, err := arg.Field("canister_id")
	if err != nil {
		return ""
	}
	principal, err := field.Principal()
	if err != nil {
		return ""
	}
	return canister.PrincipalText(principal)
}
