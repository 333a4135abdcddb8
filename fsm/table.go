package fsm

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// The format versions of the state table. An encoded table is a CBOR array whose first element is its version.
const (
	// plainTable is the version of a state without a charter: a StateTable.
	plainTable = 3
	// bootstrapTable is the version of a state with a charter, before Rules4: a tableWithBootstrap.
	bootstrapTable = 4
	// extendedTable is the version of a state under Rules4 or later: a tableWithParts.
	extendedTable = 5
)

// tableWithBootstrap is format version 4 of the state table. It wraps a version 3 table, and adds the cluster's charter
// and each canister's rule set and chunks.
type tableWithBootstrap struct {
	_ struct{} `cbor:",toarray"`

	Version uint64
	Charter Charter
	// CanisterRules holds each canister's rule set, in the order of Table.Canisters.
	CanisterRules []Rules
	// CanisterChunks holds each canister's uploaded chunks, in the same order.
	CanisterChunks [][]chunk
	Table          StateTable
}

// tableWithParts is format version 5 of the state table. It wraps a version 4 table, and adds the state that is new in
// Rules4.
type tableWithParts struct {
	_ struct{} `cbor:",toarray"`

	Version uint64
	Parts   []storedPart
	// CanisterExtras holds each canister's Rules4 fields, in the order of StateTable.Canisters.
	CanisterExtras []*canisterExtra
	Table          tableWithBootstrap
}

// Encode returns the table's canonical encoding.
func (t *StateTable) Encode() ([]byte, error) {
	plain := *t
	plain.Version = plainTable
	var out any = &plain
	if t.Cluster != (ClusterIdentity{}) {
		with := &tableWithBootstrap{Version: bootstrapTable, Charter: Charter{Cluster: t.Cluster, Rules: t.Rules}, CanisterRules: []Rules{}, CanisterChunks: [][]chunk{}, Table: plain}
		for i := range t.Canisters {
			with.CanisterRules = append(with.CanisterRules, t.Canisters[i].Rules)
			with.CanisterChunks = append(with.CanisterChunks, t.Canisters[i].chunks)
		}
		out = with
		if t.Rules >= partsRules {
			extended := &tableWithParts{Version: extendedTable, Parts: t.parts, Table: *with}
			for i := range t.Canisters {
				extended.CanisterExtras = append(extended.CanisterExtras, t.Canisters[i].extra)
			}
			out = extended
		}
	}
	encoded, err := encMode.Marshal(out)
	if err != nil {
		return nil, fmt.Errorf("encode state table: %w", err)
	}
	return encoded, nil
}

// DecodeTable parses the output of Encode. The state's consistency is checked later, on restore. For an unsupported
// version or rule set it returns a *snapshot.VersionError.
func DecodeTable(encoded []byte) (*StateTable, error) {
	table, err := decodeTable(encoded)
	if err != nil {
		return nil, fmt.Errorf("state table: %w", err)
	}
	return table, nil
}

func decodeTable(encoded []byte) (*StateTable, error) {
	version, err := tableVersion(encoded)
	if err != nil {
		return nil, err
	}
	switch version {
	case plainTable:
		table := new(StateTable)
		if err := decMode.Unmarshal(encoded, table); err != nil {
			return nil, err
		}
		return table, table.enter(Charter{Rules: Rules1}, nil)
	case bootstrapTable:
		with := new(tableWithBootstrap)
		if err := decMode.Unmarshal(encoded, with); err != nil {
			return nil, err
		}
		return with.unwrap(version)
	case extendedTable:
		with := new(tableWithParts)
		if err := decMode.Unmarshal(encoded, with); err != nil {
			return nil, err
		}
		return with.unwrap()
	}
	return nil, otherTable("it", version)
}

// unwrap validates a decoded version 5 table, and returns its inner StateTable with the wrappers' fields copied into
// it.
func (with *tableWithParts) unwrap() (*StateTable, error) {
	t, err := with.Table.unwrap(extendedTable)
	if err != nil {
		return nil, err
	}
	if len(with.CanisterExtras) != len(t.Canisters) || slices.Contains(with.CanisterExtras, nil) {
		return nil, errors.New("its lists of canisters do not fit each other")
	}
	t.parts = with.Parts
	for i, extra := range with.CanisterExtras {
		c := &t.Canisters[i]
		if slices.Contains(c.Queue, nil) || slices.Contains(c.Contexts, nil) {
			return nil, fmt.Errorf("canister %s: its queue or its call contexts have a hole", c.Head.Name)
		}
		if err := extra.check(); err != nil {
			return nil, fmt.Errorf("canister %s: %w", c.Head.Name, err)
		}
		c.extra = extra
	}
	return t, nil
}

// unwrap validates a decoded version 4 table, and returns its inner StateTable with the wrapper's fields copied into
// it. version is the format version of the whole encoding: 4, or 5 if this table was nested in a tableWithParts.
func (with *tableWithBootstrap) unwrap(version uint64) (*StateTable, error) {
	t := &with.Table
	if err := checkRules(with.Charter.Rules); err != nil {
		return nil, err
	}
	if with.Charter.Cluster == (ClusterIdentity{}) || with.Version != bootstrapTable || t.Version != plainTable ||
		len(with.CanisterRules) != len(t.Canisters) || len(with.CanisterChunks) != len(t.Canisters) ||
		(with.Charter.Rules >= partsRules) != (version == extendedTable) {
		return nil, errors.New("its charter does not fit it")
	}
	t.Version = version
	for i, chunks := range with.CanisterChunks {
		t.Canisters[i].chunks = chunks
	}
	return t, t.enter(with.Charter, with.CanisterRules)
}

// tableVersion returns the table's version, which is the first element of its CBOR array in every version.
func tableVersion(encoded []byte) (version uint64, err error) {
	const array, longest = 0x80, 0x97 // range of first bytes of a CBOR array with up to 23 elements
	if len(encoded) == 0 || encoded[0] < array || encoded[0] > longest {
		return 0, errors.New("it is no list of up to 23 elements")
	}
	_, err = decMode.UnmarshalFirst(encoded[1:], &version)
	return version, err
}

// enter sets the cluster identity and rule set of a decoded table from c, and each canister's rule set from canisters.
// If canisters is nil, all canisters get Rules1.
func (t *StateTable) enter(c Charter, canisters []Rules) error {
	t.Rules, t.Cluster = c.Rules, c.Cluster
	for i := range t.Canisters {
		t.Canisters[i].Rules = Rules1
		if canisters != nil {
			t.Canisters[i].Rules = canisters[i]
		}
		if r := t.Canisters[i].Rules; r == 0 || r > t.Rules {
			return fmt.Errorf("canister %s has rule set %d, the cluster %d", t.Canisters[i].Head.Name, r, t.Rules)
		}
	}
	return nil
}

// TableVersion returns the format version of the state table in a checkpoint directory. For an unsupported version it
// also returns a *snapshot.VersionError.
func TableVersion(folder string) (uint64, error) {
	path := filepath.Join(folder, "table")
	f, err := os.Open(path)
	if err != nil {
		return 0, fmt.Errorf("read version of state table: %w", err)
	}
	defer f.Close()
	var head [10]byte // enough for the CBOR array header and the version number
	n, err := io.ReadFull(f, head[:])
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return 0, fmt.Errorf("read version of %s: %w", path, err)
	}
	version, err := tableVersion(head[:n])
	if err != nil {
		return 0, fmt.Errorf("read version of %s: %w", path, err)
	}
	if version < plainTable || version > extendedTable {
		return version, otherTable(path, version)
	}
	return version, nil
}

func otherTable(what string, version uint64) error {
	return &snapshot.VersionError{What: what, Version: version, Known: fmt.Sprintf("versions %d to %d", plainTable, extendedTable)}
}
