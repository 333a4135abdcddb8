// Package logfile stores the log of a raft.FSM that runs natively: a saved violation, or a file of a corpus.
//
//	lockstep-log 4
//	# Restore into an instance that lags leaves values different from the original
//	problem snapshots
//	clock 2026-03-01T12:00:00Z
//	places snapshot 2 persist 2 lagging 1
//	# command{Op: "set", Key: "a"}
//	command index 3 term 2 data `{"Op":"set","Key":"a"}`
//	configuration index 4 term 2 at 2026-03-01T12:00:01Z data 0x81a75365727665727390
//
// After the first line, each line is a keyword with its values. An entry has any of index, term, at (its AppendedAt),
// extensions and data, in any order. Bytes are a Go string literal, or 0x and hexadecimal digits. Unknown words are
// errors, so a later version can add lines, such as one that groups entries into a batch.
//
// In version 2, a command may also have the word generated: neither a test nor the user has given it.
//
// Version 3 adds the problems crashes, disk-errors and races, and two lines.
//
//	fail-on disk-errors
//	fault error in apply at write 2
//
// Version 4 adds the word page-end to a fault. Format always writes this version.
//
//	fault error in apply at write 2 page-end 1
//
// Parse also reads the entries of a sequence (package sequence) that was saved for the same machine as a module.
//
// # Faults
//
// After "fault kill" or "fault error", a line has these parts:
//
//	in CALL        the call that the fault strikes
//	at CHANGE N    before that call's Nth create, write, truncate, rename, link, remove or commit, from 1 on;
//	               without this part, after the call
//	torn           if the write appends more than a page, about half of it happens before the kill
//	page-end N     the write stores its data up to the Nth end of a page inside it, or up to the last. For an error,
//	               only page ends beyond the file's end count. A write without any does not happen
//	batch N        N entries are delivered together
//	again CHANGE N a second kill, during the recovery
//	restart-later  a clean restart follows at the end
//
// CALL is one of these:
//
//	start     the first start
//	apply     the last entry before the place persist; in an upgrade, the new version's first entry
//	snapshot  taking the snapshot
//	restart   a start at persist, with its Restore; in an upgrade, the new version's start
//	install   the leader's snapshot at lagging
//	shutdown  in an upgrade, the old version's stop
//
// # Invariants
//
//   - Parsing a formatted log returns the same bytes, numbers and instants, within the limits.
//   - Comments have no meaning.
//
// The package starts no goroutines.
package logfile
