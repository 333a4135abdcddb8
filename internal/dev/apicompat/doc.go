// Package apicompat lists the public surface of a release, one line per name, so that a test fails if a later version lacks
// one.
//
//	pkg fsm, func New(Config) (*Machine, error)      exported Go names, with their types and JSON names
//	pkg node, type Reservation comparable            structs and arrays that == and map keys accept
//	json outcome string                              fields of JSON texts whose types are not exported
//	cluster run --nodes int                          commands and flags (from package main's own test)
//	exactly -seed number                             flags and exit codes of exactly
//	route POST /v1/sessions                          HTTP routes
//
// testdata/released/api has one file per release, with the lines that it added. No line may be removed or changed.
// A name that moves must leave an alias, a forwarding function or a constant in its old place.
package apicompat
