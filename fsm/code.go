package fsm

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Code describes a compilation that a message will cause when it is applied: of a new module, or of a canister's
// current module under new limits. Passing it to Machine.Compile does the work in advance.
type Code struct {
	// Canister is the canister's name or principal. It is ignored if the canister does not exist yet.
	Canister string
	// Module is the new module, or nil for the current one. It must not be modified.
	Module []byte
	// Limits lists changes to the canister's limits, such as "MemoryBytes=65536 StackUnits=1000". It may be empty.
	Limits string
	// Optimize makes Machine.Compile wait for the module's final code (canister.Engine.Optimize).
	Optimize bool
}

// CodeOf returns the code that must be compiled to apply a client's message, or false if there is none. A message needs
// compilation if it carries a module or changes a canister's limits. Of the management canister's methods, CodeOf
// recognizes only install_code and update_settings.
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
	if err != nil || settings.change(NewestRules, field, cluster.Canister) != nil || settings.limits.MemoryBytes == 0 {
		return Code{}, false
	}
	c.Limits = fmt.Sprintf("MemoryBytes=%d", settings.limits.MemoryBytes)
	return c, true
}

// targetOf returns the canister_id field of a management call's argument as a textual principal, or "" if there is
// none.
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
