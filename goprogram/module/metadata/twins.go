package metadata

import (
	"encoding/json"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/program"
)

// PairMetadata names the metadata that lists the methods Snapshot and Restore of a module, as far as clients can call
// them. Generated calls leave them out. For a raft.FSM it lists SkipExport, and the getters that may write.
const PairMetadata = program.GoMetadata + ":snapshot-pair"

// TwinsSection is the custom section of a module for twins. It has Twins, in JSON.
const TwinsSection = program.PrivateSection + program.GoMetadata + ":twins"

// The updates by which a search reaches the program's own Snapshot and Restore. Both carry the snapshot's bytes.
const (
	SnapshotExport = "__lockstep_snapshot"
	RestoreExport  = "__lockstep_restore"
)

// BeginSnapshotExport calls the Snapshot of a raft.FSM. The next SnapshotExport then persists that snapshot.
const BeginSnapshotExport = "__lockstep_begin_snapshot"

// QueryPrefix and the name of a query in Twins.Partial name an update that runs the query. The results then stay in
// memory.
const QueryPrefix = "__lockstep_query_"

// IsForTwins reports whether an update is one that only twins call.
func IsForTwins(export string) bool {
	return export == SnapshotExport || export == RestoreExport || export == BeginSnapshotExport ||
		strings.HasPrefix(export, QueryPrefix)
}

// Twins describes a module whose sources of nondeterminism can be varied.
type Twins struct {
	// Hidden names the sources that cannot be varied with the module's version of Go, such as "map order".
	Hidden []string `json:",omitempty"`
	// Local has the fields that //lockstep:local excuses.
	Local []Field `json:",omitempty"`
	// Own has the import paths of the user's packages, the program's last. Libraries has those of the others that are
	// not standard.
	Own, Libraries []string `json:",omitempty"`
	// Partial has the methods whose replies may omit a part of their results, such as an unexported field.
	Partial []string `json:",omitempty"`
	// Pair is set if the state has Snapshot and Restore, and Streams if Restore takes a reader.
	Pair, Streams bool `json:",omitempty"`
	// PersistLocks is set if the Persist of a raft.FSM may synchronize with its Apply.
	PersistLocks bool `json:",omitempty"`
	// ServerFields is empty unless the creation of a raft.FSM was guessed.
	ServerFields []ServerField `json:",omitempty"`
	// OtherFSMs names the types of the package that are a raft.FSM, if the program is an ordinary one.
	OtherFSMs []string `json:",omitempty"`
	// Proposers has the methods that may propose an entry to the Raft of the first of those, and Outline is the advice
	// for its lockstepFSM.
	Proposers []string `json:",omitempty"`
	Outline   string   `json:",omitempty"`
	// Mismatch names the method with such a name that has another signature, or is "".
	Mismatch string `json:",omitempty"`
}

// Field identifies a field of a struct in the user's source.
type Field struct {
	// Package is an import path. Type is empty for a struct without a name.
	Package, Type, Name string
	// SameAs names another type with the same fields, as in `type fsm Store`, or is "".
	SameAs string `json:",omitempty"`
	// Struct has the names of all fields. They distinguish structs without names, and those that functions declare.
	Struct []string
}

// Encode returns the contents of TwinsSection.
func (t *Twins) Encode() string {
	text, _ := json.Marshal(t) // strings always marshal
	return string(text)
}

// ParseTwins is the inverse of Encode. It returns nil for any other text, such as that of a missing section.
func ParseTwins(section []byte) *Twins {
	t := &Twins{}
	if json.Unmarshal(section, t) != nil {
		return nil
	}
	return t
}
