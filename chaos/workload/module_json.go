package workload

import (
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// fields is Module without its methods, so that encoding it does not call MarshalJSON again.
type fields Module

type sentModule struct {
	*fields
	Description *candid.Description `json:",omitempty"`
	Composites  []string            `json:",omitempty"`
	GoPackage   bool                `json:",omitempty"`
	HasTicks    bool                `json:",omitempty"`
	// GoInterface has the names of fields and types, which Description loses and a workload's JSON needs.
	GoInterface string `json:",omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (m Module) MarshalJSON() ([]byte, error) {
	return json.Marshal(sentModule{fields: (*fields)(&m), Description: m.Interface, Composites: m.composites,
		GoPackage: m.goPackage, HasTicks: m.Ticks, GoInterface: m.goInterface})
}

// UnmarshalJSON implements json.Unmarshaler.
func (m *Module) UnmarshalJSON(text []byte) error {
	sent := sentModule{fields: (*fields)(m)}
	if err := json.Unmarshal(text, &sent); err != nil {
		return err
	}
	m.Interface = sent.Description
	m.composites = sent.Composites
	m.goPackage = sent.GoPackage
	m.Ticks = sent.HasTicks
	m.goInterface = sent.GoInterface
	if m.goInterface == "" || m.Interface == nil {
		return nil
	}

	named, err := candid.Parse(m.goInterface)
	if err != nil {
		return err
	}
	named.Init = m.Interface.Init // a module may declare these outside the text
	m.Interface = named
	return nil
}
