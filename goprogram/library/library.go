package library

import (
	"path"
	"slices"
	"strings"
)

// Kind says what a library is for. That of an unknown library is zero.
type Kind int

const (
	// Logger, Metrics and Tracer are for telemetry. Their structs describe one process: they hold times of calls,
	// samplers, buffers and random IDs. Replicas are not compared by them.
	Logger Kind = iota + 1
	Metrics
	Tracer
	// Network is for connections and gossip, and Concurrency for coordinating goroutines. Package image skips them.
	Network
	Concurrency

	// Database keeps data outside the program's memory, and so cannot run in a replica.
	Database
	// Mapper is a layer on a Database, such as an ORM. Its structs hold the database, or the user's data.
	Mapper
	// Container keeps data in memory.
	Container

	// Random has generators of random numbers, or seeds. Twins take the state in its structs for layout.
	Random
	// Identifier generates IDs, which are data.
	Identifier

	Codec  // encodes and decodes values
	Errors // creates and wraps errors
	Raft   // implements Raft
	Other  // has a row only for the facts in it
)

// Library is a row of the table.
//
// To add a library, give it a row in table.go with its Path and Kind. Set another field only if the library's source
// shows that it applies.
//
// Lists of names are separated by spaces. A function is named Func or Type.Method.
type Library struct {
	// Path is an import path without a major version such as /v2. It stands for all major versions and, outside the
	// standard library, for the packages below it. Of two rows that match, the one with the longer path counts.
	Path string
	Kind Kind

	// values names the structs of a library for telemetry that are plain values. A program may store them as data.
	values string
	// cachesTypes is set for a codec whose structs cache the types that one process has met.
	cachesTypes bool
	// metrics names the directories of a Tracer whose packages hold metrics.
	metrics string
	// OnlyStorage is set for a Database whose other packages have no containers for a program's own use.
	OnlyStorage bool
	// Store is set for a library whose rows a native machine's process reads: through its type DB or MemDB, which a
	// fork shares, or for SQLite through its driver for database/sql.
	Store string

	// main is the directory of the package that programs call, if that is not Path. The fields below describe only
	// that package.
	main string
	// Quiet has, for types of a Logger, an expression for a value that writes little or nothing. PKG stands for the
	// type's package, and IO for package io.
	Quiet map[string]string
	// random, clock and files name the functions that read randomness, read the clock, and use files.
	random, clock, files string
	// resettable names the package variables that hold only caches, descriptions, loggers or the state of a generator
	// of unique values. It is everything if that is true of all variables in all the library's packages.
	resettable string
}

const everything = "*"

var byPath = func() map[string]Library {
	rows := map[string]Library{}
	for _, l := range table {
		rows[l.Path] = l
	}
	return rows
}()

// Of returns the library that a package belongs to, or the zero Library.
func Of(importPath string) Library {
	pkg := withoutVersion(importPath)

	// A user's module may be called log/store, so a path without a host stands only for itself.
	host, _, _ := strings.Cut(pkg, "/")
	for strings.Contains(host, ".") && pkg != host && byPath[pkg].Path == "" {
		pkg = pkg[:strings.LastIndexByte(pkg, '/')]
	}
	return byPath[pkg]
}

// OfMain is like Of, but returns the zero Library unless the package is its library's main one. The others may have
// another purpose: a database has helpers that open no file.
func OfMain(importPath string) Library {
	l := Of(importPath)
	if withoutVersion(importPath) != path.Join(l.Path, l.main) {
		return Library{}
	}
	return l
}

// withoutVersion removes elements such as v2. It runs in hooks under the race detector, where the sync.Pool of a
// regular expression would order the user's goroutines.
func withoutVersion(importPath string) string {
	elements := strings.Split(importPath, "/")
	rest := slices.DeleteFunc(elements[1:], func(e string) bool {
		return len(e) > 1 && e[1] != '0' && strings.TrimRight(e, "0123456789") == "v"
	})
	return strings.Join(elements[:1+len(rest)], "/")
}

func has(names, name string) bool { return slices.Contains(strings.Fields(names), name) }

// Is reports whether the library has one of the kinds.
func (l Library) Is(kinds ...Kind) bool { return slices.Contains(kinds, l.Kind) }

// IsLocal reports whether the library's struct of that name describes one process, and is no data of the program.
func (l Library) IsLocal(name string) bool {
	return (l.Is(Logger, Metrics, Tracer) || l.cachesTypes) && !has(l.values, name)
}

// StoreOfTransaction returns the Store whose uncommitted writes a type may hold, or "".
func StoreOfTransaction(pkg, name string) string {
	if pkg == "database/sql" && has("Conn Tx", name) {
		return SQLite
	}
	if store := OfMain(pkg).Store; has(transactionTypes[store], name) {
		return store
	}
	return ""
}

// OpensStore reports whether a function opens a database. A driver for database/sql does so at its first query.
func OpensStore(pkg, name string) bool {
	const openers = "Open OpenFile OpenManaged Recover RecoverFile Driver.Open SQLiteDriver.Open"
	return Of(pkg).KeepsFiles() && has(openers, name)
}

// KeepsFiles reports whether the library is a store that can keep its data on disk.
func (l Library) KeepsFiles() bool { return l.Kind == Database || l.Store == BuntDB }

// MetricsLibraryOf returns the path of the library whose metrics a package holds, or "". An upgrade may start those
// metrics again.
func MetricsLibraryOf(pkg string) string {
	l := Of(pkg)
	isIn := func(dir string) bool { return strings.HasPrefix(withoutVersion(pkg)+"/", l.Path+"/"+dir+"/") }
	if l.Kind == Metrics || slices.ContainsFunc(strings.Fields(l.metrics), isIn) {
		return l.Path
	}
	return ""
}

// ReadsRandomness reports whether a function's result is random whatever its arguments. A constructor with a seed is
// not, unless the seed is optional, nor is a method of the generator that it returns. A function that generates a key
// counts even if it takes a reader, since that may be nil or ignored.
func ReadsRandomness(pkg, name string) bool { return has(OfMain(pkg).random, name) }

// OffersRandomness reports whether a package has such functions, or generators.
func OffersRandomness(pkg string) bool {
	l := OfMain(pkg)
	return l.Kind == Random || l.random != ""
}

// ReadsClock reports whether a function's result depends on the current time.
func ReadsClock(pkg, name string) bool { return has(OfMain(pkg).clock, name) }

// UsesFiles reports whether a function opens or creates files, or treats an open one as storage. File.Read and
// File.Write do not count, since the file may be a standard stream.
func UsesFiles(pkg, name string) bool { return has(OfMain(pkg).files, name) }

// MayReset reports whether an upgrade changes no data by resetting a package variable. If variable is "", it reports
// that for all variables of the package.
func MayReset(pkg, variable string) bool {
	return Of(pkg).resettable == everything || has(OfMain(pkg).resettable, variable)
}
