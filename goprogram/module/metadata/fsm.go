package metadata

import (
	"encoding/json"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

const (
	// FSMMetadata names the metadata of a module that was built from a raft.FSM, and FSMSection is its full name. It has
	// an FSM, in JSON.
	FSMMetadata = program.GoMetadata + ":raft-fsm"
	FSMSection  = program.PrivateSection + FSMMetadata
)

// The updates of such a module.
const (
	// ApplyExport takes the data of a log entry.
	ApplyExport = "apply"
	// SkipExport takes the index of the next entry, and so leaves a gap in the log, as Raft's own entries do. It
	// ignores an index that is not above the last entry's. Generated calls leave it out.
	SkipExport = "skip_to_index"
)

// FirstIndex is the index of the first entry, unless SkipExport sets another. In a new cluster of hashicorp/raft, the
// configuration and the leader's no-op precede it.
const FirstIndex = 3

// Term is the term of all entries.
const Term = 2

// AdapterFile is the generated file in the machine's package. Output never names it.
const AdapterFile = "lockstep_main_fsm.go"

// FSM describes a state machine for hashicorp/raft.
type FSM struct {
	// Type is the name of its type.
	Type string
	// Creation is the Go expression that creates it without an install argument, such as NewStore("node1").
	Creation string
	// Constructor is the name of the function in Creation, or "" for the zero value.
	Constructor string `json:",omitempty"`
	// Getters has the queries that the build has chosen, as opposed to those under //lockstep:query.
	Getters []string `json:",omitempty"`
	// Untested has a clause for each part of the package that a pass may seem to cover, and that no test exercises.
	Untested []string `json:",omitempty"`
	// Package is the name of the package that was built.
	Package string `json:",omitempty"`
	// Accepted has the directives //lockstep:accept.
	Accepted []accept.Directive `json:",omitempty"`
}

// Encode returns the contents of FSMSection.
func (f *FSM) Encode() string {
	text, _ := json.Marshal(f) // strings always marshal
	return string(text)
}

// ParseFSM is the inverse of Encode. It returns nil for any other text, such as that of a missing section.
func ParseFSM(section []byte) *FSM {
	f := &FSM{}
	if json.Unmarshal(section, f) != nil {
		return nil
	}
	return f
}

// These clauses of FSM.Untested do not hold for the native judge. Modules store them, so they must not change.
const (
	UntestedBatches        = "ApplyBatch got only batches of one entry"
	UntestedConfigurations = "StoreConfiguration was not called"
)
