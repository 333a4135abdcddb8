// Package storetest tests the readers of package image against the real libraries.
//
// It is a module of its own, so that Lockstep does not depend on them. make quick-stores runs it.
package storetest
