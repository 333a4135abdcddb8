package contract

import (
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// Section names the custom section that has a module's Contract. Modules up to release 0.10.0 lack it, and so do those
// of a raft.FSM, those without calls in JSON, and those whose other sections leave no room.
const Section = program.PrivateSection + program.GoMetadata + ":contract"

// Contract describes the methods of a module, by their exported names.
type Contract struct {
	// Sent has the parameters of each method. In Received, a method's Params are its results without their error.
	Sent, Received map[string]*clientjson.Method

	// Sentinels has the labels of the exported errors. ErrorTypes has each exported error type as an only parameter, by
	// its name in a response. A module of 0.11.0 has neither.
	Sentinels  []string
	ErrorTypes map[string]*clientjson.Method
}

// section is the form of Section, in JSON. Each raw member is a clientjson.Table.
type section struct {
	Sent       json.RawMessage `json:"sent"`
	Received   json.RawMessage `json:"received"`
	Sentinels  []string        `json:"sentinels,omitempty"`
	ErrorTypes json.RawMessage `json:"error_types,omitempty"`
}

// Tables has the parts of a Contract, as a build derives them.
type Tables struct {
	Sent, Received, ErrorTypes *clientjson.Table
	Sentinels                  []string
}

// Encode returns the contents of Section.
func (t Tables) Encode() string {
	return clientjson.Literal(section{Sent: []byte(t.Sent.Encode()), Received: []byte(t.Received.Encode()),
		Sentinels: t.Sentinels, ErrorTypes: []byte(t.ErrorTypes.Encode())})
}

// Parse returns nil for a missing or invalid section.
func Parse(contents []byte) *Contract {
	var s section
	if json.Unmarshal(contents, &s) != nil {
		return nil
	}

	c := &Contract{Sent: clientjson.Load(s.Sent), Received: clientjson.Load(s.Received), Sentinels: s.Sentinels,
		ErrorTypes: clientjson.Load(s.ErrorTypes)}
	for name := range c.Sent {
		if c.Received[name] == nil {
			return nil
		}
	}
	if c.Sent == nil {
		return nil
	}
	return c
}
