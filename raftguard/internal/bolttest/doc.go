// Package bolttest has only tests: those of package raftguard that use raft-boltdb, or share helpers with one that
// does.
//
// They cannot be in raftguard itself. In a user's module, go mod tidy also resolves the imports of raftguard's tests,
// and raft-boltdb imports a package that hashicorp/go-metrics 0.7.0 no longer has.
package bolttest
