// Package logstore opens the file that holds a replica's log, term and vote. The file's first bytes say which store has written it:
// package wal or raft-boltdb. A file keeps its kind for life.
package logstore
