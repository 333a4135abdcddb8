package metadata

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// Names maps the names in a module's Candid interface to those in its source.
type Names struct {
	Methods map[string]string `json:"methods"`
	// Fields has "" for a name that two structs spell differently.
	Fields map[string]string `json:"fields"`
}

// ParseNames reads a metadata.NamesSection. Modules of release 0.4.0 have none, and so no names.
func ParseNames(section []byte) (n Names) {
	if json.Unmarshal(section, &n) != nil {
		return Names{}
	}
	return n
}

// AddField records the name of a field in the source.
func (n Names) AddField(name, inSource string) {
	if other, seen := n.Fields[name]; seen && other != inSource {
		inSource = ""
	}
	n.Fields[name] = inSource
}

// JSON returns the contents of a metadata.NamesSection.
func (n Names) JSON() string {
	text, _ := json.Marshal(n) // strings always marshal
	return string(text)
}

// Rename gives the methods and fields of d their names in the source. The fields keep their IDs, so d still describes
// the module's messages.
func (n Names) Rename(d *candid.Description) {
	seen := map[*candid.Type]bool{}
	var rename func(*candid.Type)
	rename = func(t *candid.Type) {
		if t == nil || seen[t.Resolved()] {
			return
		}
		t = t.Resolved()
		seen[t] = true

		rename(t.Elem)
		for i := range t.Fields {
			f := &t.Fields[i]
			f.Name = cmp.Or(n.Fields[f.Name], f.Name)
			rename(f.Type)
		}
	}

	methods := map[string]*candid.Method{}
	for name, m := range d.Methods {
		methods[cmp.Or(n.Methods[name], name)] = m
		for _, t := range slices.Concat(m.Args, m.Results) {
			rename(t)
		}
	}
	d.Methods = methods
}
