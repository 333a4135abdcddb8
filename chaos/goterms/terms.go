package goterms

import (
	"github.com/lockstep-raft/lockstep/chaos/workload"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// Terms has the names of each Go program, by the program's name. Empty Terms change no text.
type Terms map[string]metadata.Names

// Of returns the terms of those modules that are Go packages.
func Of(modules ...workload.Module) Terms {
	t := Terms{}
	for _, m := range modules {
		if m.IsGoPackage() {
			t[m.Name] = metadata.ParseNames(gostate.CustomSections(m.Wasm)[metadata.NamesSection])
		}
	}
	return t
}

// IsGo reports whether the named program is a Go package.
func (t Terms) IsGo(name string) bool {
	_, ok := t[name]
	return ok
}
