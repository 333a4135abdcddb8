package workload

import "slices"

// Upgrade says how a run upgrades a canister to its Module, at the times in the plan.
type Upgrade struct {
	// From, if not nil, is an older version that is installed instead. The run must then upgrade it, and checks no
	// property before.
	From *Module `json:",omitempty"`
	// Arg is the argument. If it is nil, the canister gets that of its installation again.
	Arg []byte
	// Asked is set if the user has asked for upgrades, and Judged if one that traps can be a violation.
	Asked, Judged bool
}

// Versions returns the modules, followed by the older versions that they are upgraded from.
func Versions(modules []Module) []Module {
	all := slices.Clone(modules)
	for _, m := range modules {
		if m.Upgrade != nil && m.Upgrade.From != nil {
			all = append(all, *m.Upgrade.From)
		}
	}
	return all
}
