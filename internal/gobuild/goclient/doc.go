// Package goclient generates the typed Go client of a program, for `cluster build --client`.
//
// The client is one file: a method for each update and query, the program's sentinel errors, and a copy of package
// transport. It imports the standard library, and the packages of the types in its signatures.
//
// It asserts nothing about the program's signatures, and sends no hash of them. So it goes on working after a
// compatible upgrade.
package goclient
