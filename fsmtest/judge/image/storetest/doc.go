// Package storetest tests the readers of package image against the real libraries, and how package fsmtest uses them.
//
// It is a module of its own, so that Lockstep does not depend on them. make quick-stores runs it.
// modernc's SQLite is slow to compile, so its tests need the build tag modernc, which make long-stores sets.
package storetest
