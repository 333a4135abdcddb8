package fsmcheck

import (
	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// Package raftdrill follows these rules too, so that a search and a drill agree about one machine.

// IsRejection guesses whether a reply says that its entry has failed.
func IsRejection(reply *image.Image) bool { return isRejection(reply) }

// IsOneInstant reports whether a difference is only in the zone of a time.
func IsOneInstant(d image.Difference) bool { return isOneInstant(d) }

// PathText returns a path or a kind of package image as a user reads it.
func PathText(path string) string { return pathText(path) }

// NameOf returns the name by which a directive accepts a difference.
func NameOf(check accept.Check, d image.Difference) accept.Finding {
	return accept.In(check, tableName.ReplaceAllString(areaOf(d), ".$1"))
}

// CheckOf returns the check that varies a source.
func CheckOf(source protocol.Source) accept.Check { return sourceChecks[source] }

// ProtocolEntry returns an entry as a machine's process takes it. A configuration must be valid.
func ProtocolEntry(l *raft.Log) protocol.Entry { return protocolEntry(l) }

// RemoveAll removes a tree, even if a machine has made directories in it read-only.
func RemoveAll(dir string) error { return removeAll(dir) }
