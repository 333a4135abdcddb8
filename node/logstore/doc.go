// Package logstore opens the file that holds a replica's log, term and vote. The file's first bytes identify its store:
// package wal or raft-boltdb. An existing file is never converted. check.go finds corruption before a file is
// opened.
package logstore
