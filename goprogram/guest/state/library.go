package state

import (
	"reflect"
	"strings"
)

// This file has what the types and values of well-known libraries do not show. Each fact is from the library's source.

const (
	memdbType = "github.com/hashicorp/go-memdb.MemDB"
	radixPath = "github.com/hashicorp/go-immutable-radix"
	ttlcache  = "github.com/jellydator/ttlcache/v3"
)

// typesByString is Config.TypesByString, for the functions that depend on a type alone.
var typesByString func(string) []reflect.Type

// realType returns the type of the pointer that a library keeps in the field f of its struct t, or f.Type.
func realType(t reflect.Type, f reflect.StructField) reflect.Type {
	if f.Type.Kind() == reflect.UnsafePointer && f.Name == "root" && fullName(t) == memdbType && typesByString != nil {
		for _, tree := range typesByString("*iradix.Tree") {
			if tree.Elem().PkgPath() == radixPath {
				return tree
			}
		}
	}
	return f.Type
}

// isSchema reports whether the field f of a library's struct t describes how the struct's data is indexed. It is a
// preset as a whole, and the next version's must be equal: a saved one would hide an index that New has added.
func isSchema(t reflect.Type, f reflect.StructField) bool {
	return f.Name == "schema" && fullName(t) == memdbType
}

// schemaType is the type of the fields for which isSchema holds, as reflect prints it.
const schemaType = "*memdb.DBSchema"

// signalsOnly reports whether the channels of the library with this path only wake its own goroutine.
func signalsOnly(path string) bool { return path == ttlcache }

// returnsZero reports whether a function of the type t that is declared in file does nothing but return zeros. Each
// item of a ttlcache gets one as its cost function.
func returnsZero(t reflect.Type, file string) bool {
	return t.PkgPath() == ttlcache && strings.HasPrefix(t.Name(), "CostFunc[") &&
		strings.HasPrefix(file, ttlcache+"@") && strings.HasSuffix(file, "/item.go")
}

// LogIndex names the variable with the index of the last entry that a raft.FSM has received.
const LogIndex = "raft.lastIndex"

// isCounter reports whether a library's variable is a uint64 that only grows, to number objects. An upgrade lets it go
// on from its old value.
func isCounter(v *Variable) bool {
	isKnown := v.Name == "github.com/tidwall/btree.gisoid" || v.Name == LogIndex
	return isKnown && reflect.TypeOf(v.Pointer) == reflect.TypeFor[*uint64]()
}
