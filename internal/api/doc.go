// Package api lists what a release offers to others, a line for each name, so that a test fails when a later one lacks it.
//
//	pkg fsm, func New(Config) (*Machine, error)      exported Go names, with their types and JSON names
//	json outcome string                              fields of JSON texts whose types are not exported
//	cluster run --nodes int                          commands and flags (from package main's own test)
//	exactly -seed number                             flags and exit codes of exactly
//	route POST /v1/sessions                          HTTP routes
//
// The lists stand in the folder api, one file for each release with the lines that it added. None may go or change. A
// name that moves leaves an alias, a forwarding function or a constant at its old place. Go counts the name as present, and so do the lists.
package api
