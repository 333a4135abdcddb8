package calltext

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/scanner"

	"github.com/lockstep-raft/lockstep/canister/candid"
)

// FieldOrder has the IDs of the fields of records in the order of their declaration, which a parsed interface loses.
// Its key is the sorted IDs, so of two records with the same names the first one counts.
type FieldOrder map[string][]uint32

func orderKey(ids []uint32) string { return fmt.Sprint(slices.Sorted(slices.Values(ids))) }

// FieldOrderOf reads the interface of a Go package, which has its fields in quotes and in the order of the source.
func FieldOrderOf(did string) FieldOrder {
	var s scanner.Scanner
	s.Init(strings.NewReader(did))
	s.Error = func(*scanner.Scanner, string) {} // a field that cannot be read is sorted by its name

	order := FieldOrder{}
	var open [][]uint32 // the fields of each open brace
	for token, before := s.Scan(), ""; token != scanner.EOF; before, token = s.TokenText(), s.Scan() {
		last := len(open) - 1
		switch name, err := strconv.Unquote(before); {
		case token == '{':
			open = append(open, nil)
		case last < 0:
		case token == ':' && err == nil:
			open[last] = append(open[last], candid.Hash(name))
		case token == '}':
			if key := orderKey(open[last]); order[key] == nil {
				order[key] = open[last]
			}
			open = open[:last]
		}
	}
	return order
}

// sorted returns the fields of a record in the order of their declaration, or else by name.
func (o FieldOrder) sorted(fields []candid.Field) []candid.Field {
	var ids []uint32
	for _, f := range fields {
		ids = append(ids, f.ID)
	}
	declared := o[orderKey(ids)]

	return slices.SortedStableFunc(slices.Values(fields), func(a, b candid.Field) int {
		return cmp.Or(slices.Index(declared, a.ID)-slices.Index(declared, b.ID), cmp.Compare(a.Name, b.Name))
	})
}
