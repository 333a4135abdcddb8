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

// The versions of the state table. Each begins with its number.
const (
	// plainTable is the version of a state without a charter: a StateTable.
	plainTable = 3
	// charteredTable is the version of a state with one: a tableWithCharter.
	charteredTable = 4
	// extendedTable is the version of a state under Rules4 or later: a tableWithParts.
	extendedTable = 5
)

// tableWithCharter is version 4 of the state table: a table of version 3 with what a charter adds.
type tableWithCharter struct {
	_ struct{} `cbor:",toarray"`

	Version uint64
	Charter Charter
	// CanisterRules are those of the canisters, in the order of the table.
	CanisterRules []Rules
	// CanisterChunks are the chunks that each canister keeps.
	CanisterChunks [][]chunk
	Table          StateTable
}

// tableWithParts is version 5 of the state table: a table of version 4 with what Rules4 add.
type tableWithParts struct {
	_ struct{} `cbor:",toarray"`

	Version uint64
	Parts   []storedPart
	// CanisterExtras are those of the canisters, in the order of the table.
	CanisterExtras []*canisterExtra
	Table          tableWithCharter
}

// Encode returns the table's canonical encoding.
func (t *StateTable) Encode() ([]byte, error) {
	plain := *t
	plain.Version = plainTable
	var out any = &plain
	if t.Cluster != (ClusterIdentity{}) {
		with := &tableWithCharter{Version: charteredTable, Charter: Charter{Cluster: t.Cluster, Rules: t.Rules}, CanisterRules: []Rules{}, CanisterChunks: [][]chunk{}, Table: plain}
		for i := range t.Canisters {
			with.CanisterRules = append(with.CanisterRules, t.Canisters[i].Rules)
			with.CanisterChunks = append(with.CanisterChunks, t.Canisters[i].chunks)
		}
		out = with
		if t.Rules >= Rules4 {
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
	case charteredTable:
		with := new(tableWithCharter)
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

// unwrap returns the innermost table, completed by the other fields.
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

// unwrap returns the inner table, completed by the other fields. version is that of the outermost table.
func (with *tableWithCharter) unwrap(version uint64) (*StateTable, error) {
	t := &with.Table
	if err := checkRules(with.Charter.Rules); err != nil {
		return nil, err
	}
	if with.Charter.Cluster == (ClusterIdentity{}) || with.Version != charteredTable || t.Version != plainTable ||
		len(with.CanisterRules) != len(t.Canisters) || len(with.CanisterChunks) != len(t.Canisters) ||
		(with.Charter.Rules >= Rules4) != (version == extendedTable) {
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
	const array, longest = 0x80, 0x97 // an array of up to 23 elements, as a first byte
	if len(encoded) == 0 || encoded[0] < array || encoded[0] > longest {
		return 0, errors.New("it is no list of up to 23 elements")
	}
	_, err = decMode.UnmarshalFirst(encoded[1:], &version)
	return version, err
}

// enter sets the table's rules. Canisters without an entry in canisters have Rules1.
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
	var head [10]byte // of the list, and its first number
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
